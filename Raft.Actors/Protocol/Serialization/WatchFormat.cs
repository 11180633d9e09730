namespace Raft.Actors.Protocol.Serialization;

/// <summary>Serializes the key changes that are returned to a watcher.</summary>
internal static class WatchFormat
{
    public static void Write(ref WireWriter writer, ChangesRead message)
    {
        writer.Index(message.Next);
        writer.Index(message.Changes.Length);
        foreach (var change in message.Changes)
        {
            writer.Index(change.Index);
            writer.Bytes(change.Key.Span);
            writer.Bool(change.Value is not null);
            if (change.Value is { } value)
            {
                writer.Bytes(value.Span);
            }
        }

        writer.Group(message.Source.Group);
    }

    public static ChangesRead ReadChangesRead(ref WireReader reader)
    {
        var next = reader.Index();
        var changes = ImmutableArray.CreateBuilder<KeyChange>(reader.Count(minimumSize: 3));
        while (changes.Count < changes.Capacity)
        {
            changes.Add(new KeyChange(
                reader.Index(), reader.Bytes(), reader.Bool() ? reader.Bytes() : default(ReadOnlyMemory<byte>?)));
        }

        return new ChangesRead(next, changes.MoveToImmutable()) { Source = new ChangeSource(reader.Group()) };
    }
}
