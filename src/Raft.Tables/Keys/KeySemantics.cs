using System.Collections;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Keys;

/// <summary>Checks at startup that a type's own equality and order are those of its keys' bytes.</summary>
internal static class KeySemantics
{
    public static bool HasValueEquality(Type type) =>
        type.GetMethod(nameof(Equals), [typeof(object)]) is { } equals && equals.DeclaringType != typeof(object);

    /// <summary>Returns why a type may compare otherwise than its parts do; null if it does not.</summary>
    public static string? FindProblem(CompositeKey codec)
    {
        var methods = KeyComparisons.FindHandWritten(codec.Type);
        if (methods.Find(method => !KeyComparisons.OnlyComparesParts(method, codec)) is { } custom)
        {
            return $"its own {custom.Name.Split('.')[^1]} does more than compare its parts";
        }

        using var culture = InvariantCultureScope.Enter();
        if (methods.Count > 0 && !codec.HasEnoughSamples())
        {
            return $"its own {methods[0].Name.Split('.')[^1]} cannot be tested, since its constructor rejects all samples";
        }

        // The code shows neither the direction of an order, nor whether it covers all parts.
        return FindCounterexample(codec);
    }

    /// <summary>Describes sample keys that compare otherwise than their bytes do; null if there are none.</summary>
    public static string? FindCounterexample(KeyCodec codec)
    {
        using var culture = InvariantCultureScope.Enter();
        var keys = codec.CreateSamples().ToList();
        var samples = CreateValid(keys, key => (Key: key, Bytes: codec.Encode(key)));
        if (samples.Count == 0 && keys.Count > 0 && !codec.HasEnum)
        {
            return $"the key '{keys[0]}' is not read back as an equal one";
        }

        var equality = (IEqualityComparer)DefaultOf(typeof(EqualityComparer<>), codec.Type);
        var order = HasOwnOrder(codec) ? (IComparer)DefaultOf(typeof(Comparer<>), codec.Type) : null;
        foreach (var (left, right) in samples.SelectMany(_ => samples, static (left, right) => (left, right)))
        {
            var storedOrder = Math.Sign(left.Bytes.AsSpan().SequenceCompareTo(right.Bytes));
            if (equality.Equals(left.Key, right.Key) != (storedOrder == 0))
            {
                return $"'{left.Key}' and '{right.Key}' would be {(storedOrder == 0 ? "one row" : "two rows")}, despite Equals";
            }

            if (order is not null && Math.Sign(order.Compare(left.Key, right.Key)) != storedOrder)
            {
                return $"'{left.Key}' and '{right.Key}' would sort contrary to its CompareTo";
            }
        }

        return null;
    }

    /// <summary>Converts samples, and omits those that the application's code rejects.</summary>
    public static List<TResult> CreateValid<T, TResult>(IEnumerable<T> samples, Func<T, TResult> create)
    {
        var valid = new List<TResult>();
        foreach (var sample in samples)
        {
            try
            {
                valid.Add(create(sample));
            }
            catch (Exception rejected) when (rejected is not OutOfMemoryException)
            {
                // No key has this value, so it is no counterexample.
            }
        }

        return valid;
    }

    /// <summary>
    /// Returns whether a key type defines an order of its own. A generated ID that wraps a string does not count: it may only
    /// forward the string's comparison, which depends on the culture. Such keys are sorted by code point.
    /// </summary>
    private static bool HasOwnOrder(KeyCodec codec) =>
        (codec.Type.IsAssignableTo(typeof(IComparable))
            || codec.Type.IsAssignableTo(typeof(IComparable<>).MakeGenericType(codec.Type)))
        && codec is not CompositeKey { IsGeneratedId: true, Format.Kind: SimpleKeys.Text };

    private static object DefaultOf(Type comparer, Type key) =>
        comparer.MakeGenericType(key).GetProperty(nameof(Comparer<>.Default))!.GetValue(null)!;
}
