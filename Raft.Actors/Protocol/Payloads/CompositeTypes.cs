using System.Collections.Frozen;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>The collections and tuples of .NET, which a result may combine with the listed types without being listed.</summary>
internal static class CompositeTypes
{
    // Bounds the types that a peer can make this process construct from one name.
    private const int MaxDepth = 6;

    private static readonly FrozenDictionary<string, Type> Definitions = CollectionModel.Definitions.Concat(
        [
            typeof(IEnumerable<>), typeof(ICollection<>), typeof(IList<>), typeof(ISet<>), typeof(IDictionary<,>),
            typeof(IReadOnlyCollection<>), typeof(IReadOnlyList<>), typeof(IReadOnlySet<>), typeof(IReadOnlyDictionary<,>),
            typeof(IImmutableList<>), typeof(IImmutableSet<>), typeof(IImmutableDictionary<,>), typeof(IImmutableQueue<>),
            typeof(IImmutableStack<>), typeof(Nullable<>), typeof(KeyValuePair<,>),
            typeof(ValueTuple<>), typeof(ValueTuple<,>), typeof(ValueTuple<,,>), typeof(ValueTuple<,,,>),
            typeof(ValueTuple<,,,,>), typeof(ValueTuple<,,,,,>), typeof(ValueTuple<,,,,,,>), typeof(ValueTuple<,,,,,,,>),
            typeof(Tuple<>), typeof(Tuple<,>), typeof(Tuple<,,>), typeof(Tuple<,,,>), typeof(Tuple<,,,,>), typeof(Tuple<,,,,,>),
            typeof(Tuple<,,,,,,>), typeof(Tuple<,,,,,,,>),
        ])
        .ToFrozenDictionary(static definition => definition.FullName!, StringComparer.Ordinal);

    public static bool IsComposite(Type type) =>
        type.IsSZArray || (type.IsConstructedGenericType && Definitions.ContainsKey(type.GetGenericTypeDefinition().FullName!));

    /// <summary>Returns the types of a collection's or tuple's parts; none for any other type.</summary>
    public static Type[] PartsOf(Type type) => type switch
    {
        { IsSZArray: true } => [type.GetElementType()!],
        _ => IsComposite(type) ? type.GenericTypeArguments : [],
    };

    /// <summary>Returns the type that an object is written as, or null if it is neither a collection nor a tuple.</summary>
    public static Type? StoredTypeOf(Type actual)
    {
        if (IsComposite(actual))
        {
            return actual;
        }

        // The application's own collection may hold more than its items. Those of LINQ and the compiler have no usable name.
        var isApplications = !JsonContract.IsFrameworkType(actual) && !actual.Name.StartsWith('<');
        return CollectionModel.Of(actual) switch
        {
            _ when isApplications => null,
            null => null,
            { CanBuild: true } known => known.Type,
            { IsDictionary: true } other => typeof(IReadOnlyDictionary<,>).MakeGenericType(other.ItemType.GenericTypeArguments),
            var other => typeof(IEnumerable<>).MakeGenericType(other.ItemType),
        };
    }

    /// <summary>Returns the type with a stored name, or null if the name is malformed or a part is not allowed.</summary>
    /// <param name="name">The name, as <see cref="JsonContract.NameOf"/> writes it.</param>
    /// <param name="findListed">Returns the listed type with a name, or null.</param>
    /// <param name="depth">The number of enclosing types.</param>
    public static Type? Parse(string name, Func<string, Type?> findListed, int depth = 0)
    {
        var listed = findListed(name);
        if (listed is not null || depth == MaxDepth)
        {
            return listed;
        }

        if (name.EndsWith("[]", StringComparison.Ordinal))
        {
            return Parse(name[..^2], findListed, depth + 1)?.MakeArrayType();
        }

        var open = name.IndexOf('<', StringComparison.Ordinal);
        if (open < 0 || !name.EndsWith('>') || !Definitions.TryGetValue(name[..open], out var definition))
        {
            return null;
        }

        Type?[] arguments = [.. SplitArguments(name[(open + 1)..^1]).Select(part => Parse(part, findListed, depth + 1))];
        try
        {
            return arguments.Contains(null) ? null : definition.MakeGenericType(arguments!);
        }
        catch (ArgumentException)
        {
            // The number of arguments is wrong, or one violates a constraint.
            return null;
        }
    }

    private static IEnumerable<string> SplitArguments(string list)
    {
        var start = 0;
        var level = 0;
        for (var index = 0; index < list.Length; index++)
        {
            level += list[index] switch { '<' => 1, '>' => -1, _ => 0 };
            if (level == 0 && list[index] == ',')
            {
                yield return list[start..index];
                start = index + 1;
            }
        }

        yield return list[start..];
    }
}
