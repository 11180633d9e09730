using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Wire;

/// <summary>Serializes the key changes that are returned to a watcher.</summary>
internal static class WatchFormat
{
    private const byte HasValue = 1;

    // The change is followed by schemas, which also apply to the later changes.
    private const byte HasSchemas = 2;
    private const byte IsExpired = 4;

    public static void Write(ref WireWriter writer, ChangesRead message)
    {
        writer.Index(message.Next);
        writer.Index(message.Changes.Length);
        byte[]? schemas = null;
        foreach (var change in message.Changes)
        {
            writer.Index(change.Index);
            writer.Bytes(change.Key.Span);
            var hasSchemas = !change.Schemas.AsSpan().SequenceEqual(schemas);
            var flags = (change.Value is null ? 0 : HasValue) | (hasSchemas ? HasSchemas : 0);
            writer.Byte((byte)(flags | (change.IsExpired ? IsExpired : 0)));
            if (change.Value is { } value)
            {
                writer.Bytes(value.Span);
            }

            if (hasSchemas)
            {
                schemas = change.Schemas;
                writer.Bytes(schemas);
            }
        }

        writer.Group(message.Source.Group);
    }

    public static ChangesRead ReadChangesRead(ref WireReader reader)
    {
        var next = reader.Index();
        var changes = ImmutableArray.CreateBuilder<KeyChange>(reader.Count(minimumSize: 3));
        byte[]? schemas = null;
        while (changes.Count < changes.Capacity)
        {
            var index = reader.Index();
            var key = reader.Bytes();
            var flags = reader.Choice(HasValue | HasSchemas | IsExpired, "flags of a change");
            var value = (flags & HasValue) == 0 ? default(ReadOnlyMemory<byte>?) : reader.Bytes();
            schemas = (flags & HasSchemas) == 0 ? schemas : reader.Bytes().ToArray();
            changes.Add(new KeyChange(index, key, value)
            {
                Schemas = schemas is [] ? null : schemas,
                IsExpired = (flags & IsExpired) != 0,
            });
        }

        return new ChangesRead(next, changes.MoveToImmutable()) { Source = new ChangeSource(reader.Group()) };
    }
}
