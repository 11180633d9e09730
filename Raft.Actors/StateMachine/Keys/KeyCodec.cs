using System.Collections.Concurrent;
using System.Globalization;

namespace Raft.Actors.StateMachine.Keys;

/// <summary>
/// Converts keys to bytes that sort as the keys do, like FoundationDB's tuple layer. No key's bytes begin with those of another
/// key of its type, so the parts of a composite key are simply concatenated.
/// </summary>
internal abstract class KeyCodec
{
    private const int MaxDepth = 8;

    private static readonly ConcurrentDictionary<Type, KeyCodec> Codecs = new();

    /// <summary>The kinds of the simple parts, each followed by a space. Types with equal layouts have the same bytes.</summary>
    public abstract string Layout { get; }

    /// <summary>The type as the catalog stores it. It differs between types that would misread each other's keys.</summary>
    public virtual string Signature => Layout.TrimEnd();

    /// <exception cref="NotSupportedException">The type cannot be a key.</exception>
    public static KeyCodec Of(Type type) => Codecs.GetOrAdd(type, static type => Create(type, depth: 0));

    /// <exception cref="ArgumentException">The value cannot be a key.</exception>
    public byte[] Encode(object? key, ReadOnlySpan<byte> prefix = default)
    {
        var bytes = new List<byte>(prefix.Length + 24);
        bytes.AddRange(prefix);
        Write(bytes, key);
        return [.. bytes];
    }

    public object Decode(ReadOnlySpan<byte> bytes) => Read(ref bytes)!;

    public string Describe(ReadOnlySpan<byte> bytes) => string.Create(CultureInfo.InvariantCulture, $"'{Decode(bytes)}'");

    public abstract void Write(List<byte> bytes, object? key);

    /// <summary>Reads a key, and advances past it.</summary>
    public abstract object? Read(ref ReadOnlySpan<byte> bytes);

    protected static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> bytes, int count)
    {
        var taken = bytes[..count];
        bytes = bytes[count..];
        return taken;
    }

    private static KeyCodec Create(Type type, int depth)
    {
        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            return new NullableKey(Create(underlying, depth));
        }

        if (SimpleKeys.Find(type) is { } simple)
        {
            return simple;
        }

        var composite = depth < MaxDepth ? CompositeKey.Find(type, part => Create(part, depth + 1)) : null;
        return composite ?? throw new NotSupportedException(
            $"{type} cannot be a key or a part of one; use a string, a number, an enum, a Guid, a date or time, or a tuple or "
            + "record of these, such as 'record struct OrderId(Guid Value)'");
    }

    /// <summary>Null sorts first.</summary>
    private sealed class NullableKey(KeyCodec value) : KeyCodec
    {
        public override string Layout => $"nullable {value.Layout}";

        public override string Signature => $"{value.Signature}?";

        public override void Write(List<byte> bytes, object? key)
        {
            bytes.Add(key is null ? (byte)0 : (byte)1);
            if (key is not null)
            {
                value.Write(bytes, key);
            }
        }

        public override object? Read(ref ReadOnlySpan<byte> bytes) => Take(ref bytes, 1)[0] == 0 ? null : value.Read(ref bytes);
    }
}
