using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>
/// Serializes journal events: a format version, the fields, and a checksum of both. Without the checksum, one corrupt byte in
/// a command would silently make this server's state diverge: SQLite does not checksum its pages, and commands are opaque to
/// these formats. An older release must not ignore unknown fields in a newer journal, so every new field requires a new
/// format version, which older code rejects.
/// </summary>
internal static class JournalFormat
{
    public const string EarlierFormatRemedy =
        "Run the build that wrote it, and save the data with that build's 'raftctl backup create' or 'raftctl archive export'. "
        + "Then load that file into new servers with 'raftctl backup restore' "
        + "(docs/reference/restores.md, Data from before 0.3.0)";

    public static void Write(ref WireWriter writer, HardStateChanged message)
    {
        writer.Byte(StoredFormats.JournalEvent.Written);
        writer.Index(message.Term);
        writer.Server(message.VotedFor);
        writer.Checksum();
    }

    public static HardStateChanged ReadHardStateChanged(ref WireReader reader)
    {
        var body = ReadBody(ref reader);
        var message = new HardStateChanged(body.Index(), body.Server());
        body.End();
        return message;
    }

    public static void Write(ref WireWriter writer, JournalIdentified message)
    {
        writer.Byte(StoredFormats.JournalEvent.Written);
        writer.Journal(message.Journal);
        writer.Group(message.Group);
        writer.Checksum();
    }

    public static JournalIdentified ReadJournalIdentified(ref WireReader reader)
    {
        var body = ReadBody(ref reader);
        var message = new JournalIdentified(body.Journal(), body.Group());
        body.End();
        return message.Journal.IsNone ? throw new MalformedMessageException("the journal identity is empty") : message;
    }

    public static void Write(ref WireWriter writer, SurvivorSeen message)
    {
        writer.Byte(StoredFormats.JournalEvent.Written);
        writer.Server(message.Server);
        writer.Checksum();
    }

    public static SurvivorSeen ReadSurvivorSeen(ref WireReader reader)
    {
        var body = ReadBody(ref reader);
        var message = new SurvivorSeen(body.Server());
        body.End();
        return message;
    }

    public static void Write(ref WireWriter writer, EntriesAppended message)
    {
        if (message.Entries.IsDefaultOrEmpty)
        {
            throw new ArgumentException("the journal event contains no entries", nameof(message));
        }

        writer.Byte(StoredFormats.JournalEvent.Written);
        EntryFormat.Write(ref writer, message.Entries);
        writer.Checksum();
    }

    public static EntriesAppended ReadEntriesAppended(ref WireReader reader)
    {
        var body = ReadBody(ref reader);
        var entries = EntryFormat.Read(ref body);
        body.End();
        return entries.IsEmpty
            ? throw new MalformedMessageException("the journal event contains no entries")
            : new EntriesAppended(entries);
    }

    public static void Write(ref WireWriter writer, SafetyBroken message)
    {
        writer.Byte(StoredFormats.JournalEvent.Written);
        writer.Index(message.CommitIndex);
        writer.Text(message.Reason);
        writer.Checksum();
    }

    public static SafetyBroken ReadSafetyBroken(ref WireReader reader)
    {
        var body = ReadBody(ref reader);
        var message = new SafetyBroken(body.Index(), body.Text());
        body.End();
        return message;
    }

    public static void Write(ref WireWriter writer, SafetyRestored message)
    {
        writer.Byte(StoredFormats.JournalEvent.Written);
        writer.Checksum();
    }

    public static SafetyRestored ReadSafetyRestored(ref WireReader reader)
    {
        ReadBody(ref reader).End();
        return new SafetyRestored();
    }

    /// <summary>Verifies an event's version and checksum, and returns a reader for the fields between them.</summary>
    private static WireReader ReadBody(ref WireReader reader)
    {
        StoredFormats.JournalEvent.Check(reader.Byte());
        return reader.CheckedBody();
    }
}
