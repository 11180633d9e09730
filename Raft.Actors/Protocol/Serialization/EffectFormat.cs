
namespace Raft.Actors.Protocol.Serialization;

/// <summary>Identifies one scheduling of a timer by the command that scheduled it.</summary>
/// <param name="Revision">The command's revision.</param>
/// <param name="Position">The number of timers that the command had scheduled before.</param>
internal readonly record struct TimerId(long Revision, int Position);

/// <summary>What an operator sees of an outbox message. The content is omitted, because it may be confidential.</summary>
internal sealed record OutboxListEntry(OutboxId Id, string Key, string Type);

/// <summary>
/// Encodes the library's own commands and queries for timers and the outbox. They are bytes, whereas all commands of a typed
/// state machine are objects, so the two cannot be confused.
/// </summary>
internal static class EffectFormat
{
    /// <summary>The maximum number of entries in a list of messages.</summary>
    public const int MaxListed = 100;

    private const int MaxListedKeyLength = 100;

    // Neither JSON nor a slot's envelope starts with these.
    private const byte FireTimerTag = 0xE1;
    private const byte RemoveMessagesTag = 0xE2;
    private const byte ListMessagesTag = 0xE3;

    /// <summary>The query for the first message of each ordering key.</summary>
    public static ReadOnlyMemory<byte> ListQuery { get; } = new[] { ListMessagesTag };

    public static bool IsListQuery(object query) => query is ReadOnlyMemory<byte> { Span: [ListMessagesTag] };

    public static bool IsCommand(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [FireTimerTag, ..] => ReadFireTimer(bytes.ToArray()) is not null,
        [RemoveMessagesTag, ..] => ReadRemoval(bytes.ToArray()) is not null,
        _ => false,
    };

    public static byte[] WriteFireTimer(TimerId id) => Write(FireTimerTag, writer => Write(writer, id));

    public static TimerId? ReadFireTimer(ReadOnlyMemory<byte> bytes) =>
        TryRead(FireTimerTag, bytes, static reader => (TimerId?)ReadTimerId(reader));

    public static byte[] WriteRemoval(IReadOnlyCollection<OutboxId> ids) =>
        Write(RemoveMessagesTag, writer => WriteAll(writer, ids, Write));

    public static List<OutboxId>? ReadRemoval(ReadOnlyMemory<byte> bytes) =>
        TryRead(RemoveMessagesTag, bytes, static reader => ReadAll(reader, ReadOutboxId));

    /// <summary>Lists the oldest of the messages that are next in their sequences. The later ones wait for these.</summary>
    public static ReadOnlyMemory<byte> WriteList(IOutboxQueue outbox) => Write(ListMessagesTag, writer =>
    {
        var first = outbox.Sequences.Select(static messages => messages.First()).OrderBy(static message => message.Id.Timestamp);
        writer.Write7BitEncodedInt(outbox.Level.Count);
        WriteAll(writer, [.. first.Take(MaxListed)], static (writer, message) =>
        {
            Write(writer, message.Id);
            WriteString(writer, message.Key[..Math.Min(message.Key.Length, MaxListedKeyLength)]);
            WriteString(writer, TypedPayloads.TypeNameIn(message.Payload));
        });
    });

    /// <summary>Reads the result of <see cref="ListQuery"/>; null if it came from a state machine without an outbox.</summary>
    public static (int Count, List<OutboxListEntry> First)? ReadList(object? result) => result is ReadOnlyMemory<byte> bytes
        ? TryRead<(int, List<OutboxListEntry>)?>(
            ListMessagesTag, bytes, static reader => (reader.Read7BitEncodedInt(), ReadAll(reader, ReadListEntry)))
        : null;

    public static void Write(BinaryWriter writer, TimerId id)
    {
        writer.Write7BitEncodedInt64(id.Revision);
        writer.Write7BitEncodedInt(id.Position);
    }

    public static TimerId ReadTimerId(BinaryReader reader) => new(reader.Read7BitEncodedInt64(), reader.Read7BitEncodedInt());

    public static void Write(BinaryWriter writer, OutboxId id)
    {
        writer.Write7BitEncodedInt64(id.Revision);
        writer.Write7BitEncodedInt(id.Position);
        writer.Write7BitEncodedInt64(id.Timestamp);
        writer.Write7BitEncodedInt(id.Slot);
    }

    public static OutboxId ReadOutboxId(BinaryReader reader) => new(
        reader.Read7BitEncodedInt64(), reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt64(), reader.Read7BitEncodedInt());

    /// <summary>Writes UTF-16 code units. UTF-8 would change a name that was cut in the middle of a surrogate pair.</summary>
    public static void WriteString(BinaryWriter writer, string text) =>
        WriteAll(writer, text.ToCharArray(), static (writer, unit) => writer.Write7BitEncodedInt(unit));

    public static string ReadString(BinaryReader reader) =>
        string.Concat(ReadAll(reader, static reader => (char)reader.Read7BitEncodedInt()));

    public static void WriteAll<T>(BinaryWriter writer, IReadOnlyCollection<T> items, Action<BinaryWriter, T> write)
    {
        writer.Write7BitEncodedInt(items.Count);
        foreach (var item in items)
        {
            write(writer, item);
        }
    }

    public static List<T> ReadAll<T>(BinaryReader reader, Func<BinaryReader, T> read)
    {
        // The count may be forged, so it does not size the list.
        var items = new List<T>();
        for (var remaining = reader.Read7BitEncodedInt(); remaining > 0; remaining--)
        {
            items.Add(read(reader));
        }

        return items;
    }

    private static OutboxListEntry ReadListEntry(BinaryReader reader) =>
        new(ReadOutboxId(reader), ReadString(reader), ReadString(reader));

    private static byte[] Write(byte tag, Action<BinaryWriter> write)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(tag);
        write(writer);
        return stream.ToArray();
    }

    private static T? TryRead<T>(byte tag, ReadOnlyMemory<byte> bytes, Func<BinaryReader, T> read)
    {
        if (bytes.IsEmpty || bytes.Span[0] != tag)
        {
            return default;
        }

        using var stream = new MemoryStream(bytes[1..].ToArray());
        using var reader = new BinaryReader(stream);
        try
        {
            var value = read(reader);
            return stream.Position == stream.Length ? value : default;
        }
        catch (Exception malformed) when (malformed is EndOfStreamException or FormatException)
        {
            // These are an application's own bytes, which happen to start with the tag.
            return default;
        }
    }
}
