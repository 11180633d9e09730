using Raft.Actors.Protocol.Primitives;

namespace Raft.Tables.Keys;

/// <summary>
/// The structure of a key's bytes, with which an operator's tool reads them without the application. No allowed change of a key's
/// type alters it.
/// </summary>
/// <param name="Kind">The name of a simple key's encoding, or one of this class's constants.</param>
/// <param name="Parts">The parts of a composite key, or the value of a nullable one. A tuple's have no names.</param>
internal sealed record KeyFormat(string Kind, ImmutableArray<(string Name, KeyFormat Format)> Parts)
{
    public const string Composite = "composite";
    public const string Nullable = "nullable";

    private const int MaxDepth = 32;

    private readonly string _text = Kind switch
    {
        Nullable when Parts is [var value] => $"{value.Format}?",
        Composite => $"({string.Join(", ", Parts.Select(static part => $"{part.Format} {part.Name}".TrimEnd()))})",
        _ => Kind,
    };

    public static KeyFormat Read(ref WireReader reader, int depth = 0)
    {
        var kind = depth < MaxDepth ? reader.Text() : throw new InvalidDataException("the type of a key is nested too deeply");
        var parts = new (string, KeyFormat)[reader.Count(minimumSize: 3)];
        for (var i = 0; i < parts.Length; i++)
        {
            parts[i] = (reader.Text(), Read(ref reader, depth + 1));
        }

        return new KeyFormat(kind, [.. parts]);
    }

    public void Write(ref WireWriter writer)
    {
        writer.Text(Kind);
        writer.Index(Parts.Length);
        foreach (var (name, format) in Parts)
        {
            writer.Text(name);
            format.Write(ref writer);
        }
    }

    public bool Equals(KeyFormat? other) => _text == other?._text;

    public override int GetHashCode() => _text.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => _text;
}
