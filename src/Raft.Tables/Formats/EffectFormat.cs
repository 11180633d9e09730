
namespace Raft.Tables.Formats;

/// <summary>Identifies one scheduling of a timer by the command that scheduled it.</summary>
/// <param name="Number">The command's transaction number.</param>
/// <param name="Position">The number of timers that the command had scheduled before.</param>
internal readonly record struct TimerId(long Number, int Position);

/// <summary>Describes a table to a watcher: its name, and the ID of each version's schema.</summary>
internal sealed record TableListEntry(string Name, List<(int Version, ulong Id)> Schemas);

/// <summary>The kinds of the library's own commands.</summary>
internal enum LibraryCommandKind
{
    Unknown,
    EditRows,
    FireTimer,
    ChangeEffects,
    PauseEffects,
    Backfill,
    StartEpoch,
    SweepKeys,
}

/// <summary>
/// Encodes the library's own commands and queries for timers, the outbox and tables. They are bytes, whereas all commands of a
/// typed state machine are objects, so the two cannot be confused.
/// </summary>
internal static class EffectFormat
{
    // JSON never starts with these.
    private const byte FireTimerTag = 0xE1;
    private const byte MaintenanceTag = 0xE4;
    private const byte ListTablesTag = 0xE5;
    private const byte KeySweepTag = 0xE7;
    private const byte SchemaTag = 0xEC;

    /// <summary>The query for the tables that a server declares.</summary>
    public static ReadOnlyMemory<byte> TablesQuery { get; } = new[] { ListTablesTag };

    public static bool IsTablesQuery(object query) => query is ReadOnlyMemory<byte> { Span: [ListTablesTag] };

    public static byte[] WriteKeySweep() => [KeySweepTag];

    /// <summary>Writes the query for the bytes of a stored or declared schema. Its result is null if there is none.</summary>
    public static ReadOnlyMemory<byte> WriteSchemaQuery(ulong id) => Write(SchemaTag, writer => writer.Write(id));

    public static ulong? ReadSchemaQuery(object query) =>
        query is ReadOnlyMemory<byte> bytes ? TryRead<ulong?>(SchemaTag, bytes, static reader => reader.ReadUInt64()) : null;

    /// <summary>Returns a command's kind by its tag. Its remaining bytes may still be malformed.</summary>
    public static LibraryCommandKind KindOf(ReadOnlySpan<byte> command) => command switch
    {
        [RowEditFormat.Tag, ..] => LibraryCommandKind.EditRows,
        [FireTimerTag, ..] => LibraryCommandKind.FireTimer,
        [EffectChangeFormat.ChangeTag, ..] => LibraryCommandKind.ChangeEffects,
        [EffectChangeFormat.PauseTag, ..] => LibraryCommandKind.PauseEffects,
        [MaintenanceTag, 1] => LibraryCommandKind.Backfill,
        [MaintenanceTag, 0] => LibraryCommandKind.StartEpoch,
        [KeySweepTag] => LibraryCommandKind.SweepKeys,
        _ => LibraryCommandKind.Unknown,
    };

    public static bool IsCommand(ReadOnlySpan<byte> bytes) => KindOf(bytes) switch
    {
        LibraryCommandKind.Unknown => false,
        LibraryCommandKind.FireTimer => ReadFireTimer(bytes.ToArray()) is not null,
        LibraryCommandKind.ChangeEffects => EffectChangeFormat.ReadChanges(bytes.ToArray()) is not null,
        LibraryCommandKind.PauseEffects => EffectChangeFormat.ReadPause(bytes) is not null,
        _ => true,
    };

    /// <summary>Returns the name under which one of the library's commands is logged.</summary>
    public static string NameOf(ReadOnlyMemory<byte> command) => NameOf(KindOf(command.Span));

    /// <summary>Returns whether a logged name is that of a command that the library sends by itself.</summary>
    public static bool IsBookkeeping(string name) => Enum.GetValues<LibraryCommandKind>()
        .Any(kind => kind is not (LibraryCommandKind.EditRows or LibraryCommandKind.PauseEffects) && NameOf(kind) == name);

    public static byte[] WriteFireTimer(TimerId id, string name) => Write(FireTimerTag, writer =>
    {
        Write(writer, id);
        WriteString(writer, name);
    });

    public static (TimerId Id, string Name)? ReadFireTimer(ReadOnlyMemory<byte> bytes) =>
        TryRead<(TimerId, string)?>(FireTimerTag, bytes, static reader => (ReadTimerId(reader), ReadString(reader)));

    /// <summary>Writes the command for the next step of the backfill, or else for a due epoch and new schemas.</summary>
    public static byte[] WriteMaintenance(bool isBackfill) => [MaintenanceTag, isBackfill ? (byte)1 : (byte)0];

    public static ReadOnlyMemory<byte> WriteTables(IReadOnlyCollection<TableListEntry> tables) =>
        Write(ListTablesTag, writer => WriteAll(writer, tables, static (writer, table) =>
        {
            WriteString(writer, table.Name);
            WriteAll(writer, table.Schemas, static (writer, schema) =>
            {
                writer.Write7BitEncodedInt(schema.Version);
                writer.Write(schema.Id);
            });
        }));

    /// <summary>Reads the result of <see cref="TablesQuery"/>; null if it came from a state machine without tables.</summary>
    public static List<TableListEntry>? ReadTables(object? result) => result is ReadOnlyMemory<byte> bytes
        ? TryRead(ListTablesTag, bytes, static reader => ReadAll(reader, ReadTable))
        : null;

    private static string NameOf(LibraryCommandKind kind) => kind switch
    {
        LibraryCommandKind.SweepKeys => "(expired idempotency keys)",
        LibraryCommandKind.EditRows => "(operator)",
        LibraryCommandKind.FireTimer => "(timer)",
        LibraryCommandKind.ChangeEffects => "(attempts)",
        LibraryCommandKind.PauseEffects => "(pause or resume)",
        LibraryCommandKind.Backfill => "(backfill)",
        _ => "(epoch)",
    };

    private static void Write(BinaryWriter writer, TimerId id)
    {
        writer.Write7BitEncodedInt64(id.Number);
        writer.Write7BitEncodedInt(id.Position);
    }

    private static TimerId ReadTimerId(BinaryReader reader) => new(reader.Read7BitEncodedInt64(), reader.Read7BitEncodedInt());

    /// <summary>Writes UTF-16 code units. UTF-8 would change a name that was cut in the middle of a surrogate pair.</summary>
    private static void WriteString(BinaryWriter writer, string text) =>
        WriteAll(writer, text.ToCharArray(), static (writer, unit) => writer.Write7BitEncodedInt(unit));

    private static string ReadString(BinaryReader reader) =>
        string.Concat(ReadAll(reader, static reader => (char)reader.Read7BitEncodedInt()));

    private static void WriteAll<T>(BinaryWriter writer, IReadOnlyCollection<T> items, Action<BinaryWriter, T> write)
    {
        writer.Write7BitEncodedInt(items.Count);
        foreach (var item in items)
        {
            write(writer, item);
        }
    }

    private static List<T> ReadAll<T>(BinaryReader reader, Func<BinaryReader, T> read)
    {
        // The count may be forged, so it does not size the list.
        var items = new List<T>();
        for (var remaining = reader.Read7BitEncodedInt(); remaining > 0; remaining--)
        {
            items.Add(read(reader));
        }

        return items;
    }

    private static TableListEntry ReadTable(BinaryReader reader) =>
        new(ReadString(reader), ReadAll(reader, static reader => (reader.Read7BitEncodedInt(), reader.ReadUInt64())));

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
