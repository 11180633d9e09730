using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Persistence.Messages;

/// <summary>
/// The binary format of commands, queries and results: a version byte, a kind byte and the fields. Commands remain in logs,
/// so a kind's number and fields are fixed once released. Decoding throws only <see cref="MalformedMessageException"/>.
/// </summary>
internal static class EntityCodec
{
    public static byte Version => StoredFormats.EntityMessage.Written;

    public static byte[] Encode(EntityCommand command) => Encode(command, WriteCommand);

    public static byte[] Encode(EntityQuery query) => Encode(query, WriteQuery);

    public static byte[] Encode(EntityResult result) => Encode(result, EncodeResultBody);

    public static EntityCommand DecodeCommand(ReadOnlyMemory<byte> bytes) => Decode(bytes, ReadCommand);

    /// <summary>
    /// Returns whether a command is <see cref="DeleteEvents"/> or <see cref="DeleteSnapshotRange"/>, without decoding it.
    /// </summary>
    public static bool IsDeletion(ReadOnlySpan<byte> command) => command is [var version, 2 or 4, ..] && version == Version;

    /// <summary>Returns whether the bytes start a <see cref="StartImport"/> command.</summary>
    public static bool IsStartOfImport(ReadOnlySpan<byte> command) => command is [var version, 7, ..] && version == Version;

    public static EntityQuery DecodeQuery(ReadOnlyMemory<byte> bytes) => Decode(bytes, ReadQuery);

    public static EntityResult DecodeResult(ReadOnlyMemory<byte> bytes) => Decode(bytes, ReadResultBody);

    private static byte[] Encode<T>(T message, FieldWriter<T> write)
    {
        var writer = new WireWriter(4096);
        writer.Byte(Version);
        write(ref writer, message);
        return writer.ToArray();
    }

    private static T Decode<T>(ReadOnlyMemory<byte> bytes, FieldReader<T> read)
    {
        var reader = new WireReader(bytes);
        if (reader.Byte() is var version && version != Version)
        {
            throw new MalformedMessageException($"the message has version {version}, and this software reads {Version}");
        }

        var message = read(ref reader);
        reader.End();
        return message;
    }

    private static void WriteCommand(ref WireWriter writer, EntityCommand command)
    {
        switch (command)
        {
            case AppendEvents append:
                writer.Byte(1);
                writer.List(append.Writes, EntityFields.Write);
                break;
            case DeleteEvents delete:
                writer.Byte(2);
                writer.Text(delete.Entity);
                writer.Signed(delete.To);
                writer.Index(delete.Epoch);
                break;
            case SaveSnapshotPart save:
                writer.Byte(3);
                writer.Save(save);
                break;
            case DeleteSnapshotRange delete:
                writer.Byte(4);
                writer.Text(delete.Entity);
                writer.Id(delete.Change);
                writer.Index(delete.Revision);
                writer.Range(delete.Range);
                writer.Index(delete.Epoch);
                break;
            case ImportEvents import:
                writer.Byte(5);
                writer.Text(import.Entity);
                writer.Index(import.After);
                writer.List(import.Events, EntityFields.Stored);
                writer.Index(import.Highest);
                break;
            case ImportSnapshotPart import:
                writer.Byte(6);
                writer.Save(import.Save);
                break;
            case StartImport start:
                writer.Byte(7);
                writer.Index(start.Range);
                break;
            default:
                throw new ArgumentException($"{command.GetType().Name} has no binary encoding.", nameof(command));
        }
    }

    private static EntityCommand ReadCommand(ref WireReader reader) => reader.Byte() switch
    {
        1 => new AppendEvents(reader.List(EntityFields.Write)),
        2 => new DeleteEvents(reader.Text(), reader.Signed()) { Epoch = reader.Index() },
        3 => reader.Save(),
        4 => new DeleteSnapshotRange(reader.Text(), reader.Id(), reader.Index(), reader.Range()) { Epoch = reader.Index() },
        5 => new ImportEvents(reader.Text(), reader.Index(), reader.List(EntityFields.Stored), reader.Index()),
        6 => new ImportSnapshotPart(reader.Save()),
        7 => new StartImport(reader.Index()),
        var kind => throw new MalformedMessageException($"{kind} is no kind of command"),
    };

    private static void WriteQuery(ref WireWriter writer, EntityQuery query)
    {
        switch (query)
        {
            case ReadEntity read:
                writer.Byte(32);
                writer.Text(read.Entity);
                break;
            case ReadHistory read:
                writer.Byte(33);
                writer.Text(read.Entity);
                writer.Signed(read.From);
                writer.Signed(read.To);
                writer.Signed(read.MaxCount);
                writer.Index(read.MaxBytes);
                break;
            case FindSnapshot find:
                writer.Byte(34);
                writer.Text(find.Entity);
                writer.Range(find.Range);
                break;
            case ReadSnapshotPart read:
                writer.Byte(35);
                writer.Text(read.Entity);
                writer.Index(read.Number);
                writer.Index(read.Stamp);
                writer.Index(read.Part);
                break;
            case ReadEvents read:
                writer.Byte(36);
                writer.OptionalText(read.Tag);
                writer.Index(read.After);
                writer.Index(read.To);
                writer.Index(read.MaxBytes);
                break;
            case FindStart find:
                writer.Byte(37);
                writer.OptionalText(find.Tag);
                writer.Index(find.Count);
                writer.Index(find.To);
                break;
            case ReadEntities read:
                writer.Byte(38);
                writer.Index(read.After);
                writer.Index(read.MaxBytes);
                break;
            case ReadStatistics:
                writer.Byte(39);
                break;
            case ReadVersioned read:
                writer.Byte(40);
                WriteQuery(ref writer, read.Query);
                break;
            default:
                throw new ArgumentException($"{query.GetType().Name} has no binary encoding.", nameof(query));
        }
    }

    // A wrapper cannot contain another wrapper, so no input causes recursion.
    private static EntityQuery ReadQuery(ref WireReader reader) => reader.Byte() switch
    {
        40 => new ReadVersioned(ReadUnversionedQuery(reader.Byte(), ref reader)),
        var kind => ReadUnversionedQuery(kind, ref reader),
    };

    private static EntityQuery ReadUnversionedQuery(byte kind, ref WireReader reader) => kind switch
    {
        32 => new ReadEntity(reader.Text()),
        33 => new ReadHistory(reader.Text(), reader.Signed(), reader.Signed(), reader.Signed(), reader.Int()),
        34 => new FindSnapshot(reader.Text(), reader.Range()),
        35 => new ReadSnapshotPart(reader.Text(), reader.Index(), reader.Index(), reader.Int()),
        36 => new ReadEvents(reader.OptionalText(), reader.Index(), reader.Index(), reader.Int()),
        37 => new FindStart(reader.OptionalText(), reader.Index(), reader.Index()),
        38 => new ReadEntities(reader.Index(), reader.Int()),
        39 => new ReadStatistics(),
        _ => throw new MalformedMessageException($"{kind} is not a known kind of query"),
    };

    private static void EncodeResultBody(ref WireWriter writer, EntityResult result)
    {
        switch (result)
        {
            case NotAccepted refusal:
                writer.Byte(64);
                writer.Text(refusal.Reason);
                break;
            case EventsAppended appended:
                writer.Byte(65);
                writer.List(appended.Results, EntityFields.Result);
                break;
            case EntityState state:
                writer.Byte(66);
                writer.Index(state.Highest);
                writer.Index(state.DeletedTo);
                writer.Index(state.Revision);
                break;
            case SnapshotsChanged changed:
                writer.Byte(67);
                writer.Index(changed.Revision);
                break;
            case RevisionOutdated outdated:
                writer.Byte(68);
                writer.Index(outdated.Revision);
                break;
            case HistoryPage page:
                writer.Byte(69);
                writer.Index(page.Highest);
                writer.Index(page.DeletedTo);
                writer.List(page.Events, EntityFields.Stored);
                writer.Bool(page.HasMore);
                break;
            case SnapshotPart part:
                writer.Byte(70);
                writer.Header(part.Header);
                writer.Index(part.Stamp);
                writer.Bytes(part.Bytes.Span);
                break;
            case NoSnapshot:
                writer.Byte(71);
                break;
            case EventPage page:
                writer.Byte(72);
                writer.List(page.Events, EntityFields.Stored);
                writer.Index(page.Reached);
                writer.Index(page.LastPosition);
                break;
            case StartFound start:
                writer.Byte(73);
                writer.Index(start.After);
                writer.Index(start.Missing);
                break;
            case EntityPage page:
                writer.Byte(74);
                writer.List(page.Entities, (ref items, item) => items.Text(item));
                writer.Index(page.Total);
                break;
            case EntityStatistics statistics:
                writer.Byte(75);
                writer.Index(statistics.Entities);
                writer.Index(statistics.LastPosition);
                writer.Index(statistics.Bytes);
                writer.Index(statistics.Changes);
                break;
            case WrittenSinceImport written:
                writer.Byte(76);
                writer.Index(written.ImportedTo);
                break;
            case ImportStarted started:
                writer.Byte(77);
                writer.Index(started.LastPosition);
                break;
            case VersionedResult versioned:
                writer.Byte(78);
                writer.Index(versioned.Version.Epoch);
                writer.Index(versioned.Version.LastPosition);
                writer.Index(versioned.Version.Changes);
                EncodeResultBody(ref writer, versioned.Result);
                break;
            default:
                throw new ArgumentException($"{result.GetType().Name} has no binary encoding.", nameof(result));
        }
    }

    private static EntityResult ReadResultBody(ref WireReader reader) => reader.Byte() switch
    {
        78 =>
            new VersionedResult(
                new(reader.Index(), reader.Index(), reader.Index()), ReadUnversionedResult(reader.Byte(), ref reader)),
        var kind => ReadUnversionedResult(kind, ref reader),
    };

    private static EntityResult ReadUnversionedResult(byte kind, ref WireReader reader) => kind switch
    {
        64 => new NotAccepted(reader.Text()),
        65 => new EventsAppended(reader.List(EntityFields.Result)),
        66 => new EntityState(reader.Index(), reader.Index(), reader.Index()),
        67 => new SnapshotsChanged(reader.Index()),
        68 => new RevisionOutdated(reader.Index()),
        69 => new HistoryPage(reader.Index(), reader.Index(), reader.List(EntityFields.Stored), reader.Bool()),
        70 => new SnapshotPart(reader.Header(), reader.Index(), reader.Bytes()),
        71 => new NoSnapshot(),
        72 => new EventPage(reader.List(EntityFields.Stored), reader.Index(), reader.Index()),
        73 => new StartFound(reader.Index(), reader.Index()),
        74 => new EntityPage(reader.List((ref items) => items.Text()), reader.Index()),
        75 => new EntityStatistics(reader.Index(), reader.Index(), reader.Index(), reader.Index()),
        76 => new WrittenSinceImport(reader.Index()),
        77 => new ImportStarted(reader.Index()),
        _ => throw new MalformedMessageException($"{kind} is not a known kind of result"),
    };
}
