using System.Runtime.CompilerServices;
using Raft.Actors.Api.Json;
using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.StateMachine.Tables;

/// <summary>
/// The columns of a row's type: the kind of JSON at each property, and the number of each enum member. The state holds the union
/// over all releases that have written such rows, so a release that would silently misread them is refused by name.
/// </summary>
internal sealed class RowLayout
{
    private const int MaxDepth = 6;
    private const string Removed = "removed";
    private const string Converted = "converted";

    private static readonly ConditionalWeakTable<JsonShape, RowLayout> Layouts = [];

    // A name is ".Property", "=EnumMember", "[]" for items, "[key]" for keys, or "(Derived)". Its parent is the names above it.
    private readonly Dictionary<(string Parent, string Name), string> _columns = [];

    // The stored layout that was last found to include this one. Every transaction asks again.
    private byte[]? _includedIn;

    public static RowLayout Of(RowCodec codec) => Layouts.GetValue(codec.Shape, static shape =>
    {
        var layout = new RowLayout();
        layout.Add(string.Empty, string.Empty, shape, []);
        return layout;
    });

    public static RowLayout Decode(ReadOnlyMemory<byte> bytes)
    {
        var layout = new RowLayout();
        var reader = new WireReader(bytes);
        while (reader.Remaining > 0)
        {
            layout._columns[(reader.Text(), reader.Text())] = reader.Text();
        }

        return layout;
    }

    /// <summary>Returns whether a stored layout has all of these columns, with the same meanings.</summary>
    public bool IsIncludedIn(ReadOnlyMemory<byte> stored)
    {
        if (_includedIn is { } known && stored.Span.SequenceEqual(known))
        {
            return true;
        }

        var layout = Decode(stored);
        if (FindConflict(layout) is not null || !EncodeWith(layout).AsSpan().SequenceEqual(stored.Span))
        {
            return false;
        }

        _includedIn = stored.ToArray();
        return true;
    }

    /// <summary>Describes a column that this release would misread in rows of a stored layout; null if there is none.</summary>
    public string? FindConflict(RowLayout stored)
    {
        foreach (var ((parent, name), kind) in _columns)
        {
            var path = Describe(parent, name);
            if (stored._columns.TryGetValue((parent, name), out var storedKind))
            {
                if (kind != storedKind && IsKnown(kind) && IsKnown(storedKind))
                {
                    return name.StartsWith('=')
                        ? $"{path} is stored as {storedKind}, but is {kind} in this release; give the enum's members their old "
                            + "numbers"
                        : $"{path} is stored as {storedKind}, but is {kind} in this release; keep the old type, and convert the "
                            + "rows with Migrate";
                }
            }
            else if (name.StartsWith('.') && kind != Removed && FindMissing(stored, parent, kind) is { } old)
            {
                return $"{path} is new, and this release lacks the stored property '{old}'. If it was renamed, add "
                    + $"[PayloadName(\"{old}\")] to it; if not, add [RemovedProperty(\"{old}\")] to its type";
            }
        }

        return null;
    }

    /// <summary>Serializes the union of this layout and a stored one.</summary>
    public byte[] EncodeWith(RowLayout? stored)
    {
        var union = new Dictionary<(string Parent, string Name), string>(stored?._columns ?? []);
        foreach (var (column, kind) in _columns)
        {
            if (union.GetValueOrDefault(column, Removed) == Removed)
            {
                union[column] = kind;
            }
        }

        var writer = new WireWriter(256);
        foreach (var ((parent, name), kind) in union.OrderBy(static one => one.Key.Parent + one.Key.Name, StringComparer.Ordinal))
        {
            writer.Text(parent);
            writer.Text(name);
            writer.Text(kind);
        }

        return writer.ToArray();
    }

    private static bool IsKnown(string kind) => kind is not (Removed or Converted);

    private static string Describe(string parent, string name) =>
        name.Length == 0 ? "the whole value" : $"'{(parent + name).Replace('=', '.').TrimStart('.')}'";

    private static string KindOf(JsonShape shape) => shape.Kind switch
    {
        _ when shape.Converted is not null => Converted,
        JsonShapeKind.Text or JsonShapeKind.Instant => "a string",
        JsonShapeKind.Number or JsonShapeKind.Float32 or JsonShapeKind.Float64 => "a number",
        JsonShapeKind.List or JsonShapeKind.Set => "a list",
        JsonShapeKind.Boolean => "a boolean",
        JsonShapeKind.Record => "an object",
        JsonShapeKind.Dictionary => "a dictionary",
        _ => Converted,
    };

    /// <summary>Returns a stored property of an object and a kind that this release lacks; null if there is none.</summary>
    private string? FindMissing(RowLayout stored, string parent, string kind) => stored._columns
        .Where(one => one.Key.Parent == parent && one.Value == kind && !_columns.ContainsKey(one.Key))
        .Select(static one => one.Key.Name)
        .FirstOrDefault(static name => name.StartsWith('.'))?[1..];

    private void Add(string parent, string name, JsonShape shape, ImmutableArray<JsonShape> enclosing)
    {
        var path = parent + name;
        _columns[(parent, name)] = KindOf(shape);
        if (shape.Converted is not null || enclosing.Length == MaxDepth || enclosing.Contains(shape))
        {
            return;
        }

        foreach (var member in shape.Enum is null ? [] : Enum.GetNames(shape.Type))
        {
            AddEnumMember(path, shape.Type, member);
        }

        foreach (var property in shape.RemovedProperties)
        {
            _columns[(path, $".{property}")] = Removed;
        }

        var children = shape.Properties.Select(static property => (Name: $".{property.Key}", Shape: property.Value))
            .Concat(shape.Derived.Select(static derived => (Name: $"({derived.Key})", Shape: derived.Value)))
            .Append((Name: "[key]", Shape: shape.Key))
            .Append((Name: "[]", Shape: shape.Element))
            .Where(static one => one.Shape != JsonShape.Opaque && !TableMembers.IsTable(one.Shape.Type));
        foreach (var child in children)
        {
            Add(path, child.Name, child.Shape, enclosing.Add(shape));
        }
    }

    private void AddEnumMember(string path, Type type, string member)
    {
        // A combination of flags, such as All, may gain a bit without changing what the stored ones mean.
        var number = (Int128)Convert.ToDecimal(Enum.Parse(type, member), provider: null);
        if (!type.IsDefined(typeof(FlagsAttribute), inherit: false) || Int128.IsPow2(number))
        {
            _columns[(path, $"={member}")] = FormattableString.Invariant($"{number}");
        }
    }
}
