using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Protocol.Wire;

/// <summary>
/// Serializes peer messages. Each starts with a header whose layout never changes: version (a byte), group, sender and
/// receiver (strings), and term (a varint). The version-specific <see cref="PeerIdentity"/> completes the header, and
/// the message's fields follow.
/// </summary>
internal static class PeerFormat
{
    public static void Write(ref WireWriter writer, PeerHeader header)
    {
        writer.Byte(header.Version);
        writer.Text(header.Group);
        writer.Server(header.From);
        writer.Server(header.To);
        writer.Index(header.Term);
        writer.Group(header.Identity.Group);
        writer.Journal(header.Identity.Sender);
        writer.Journal(header.Identity.Receiver);
        writer.Hash(header.Identity.StateMachine);
        ConfigurationCodec.WriteRecoveries(ref writer, header.Identity.Recoveries);
    }

    public static PeerHeader ReadHeader(ref WireReader reader)
    {
        var version = reader.Byte();
        return new(version, reader.Name(), reader.Server(), reader.Server(), reader.Index())
        {
            Identity = ProtocolVersion.IsSupported(version) ? ReadIdentity(ref reader) : PeerIdentity.None,
        };
    }

    private static PeerIdentity ReadIdentity(ref WireReader reader) => new(reader.Group(), reader.Journal(), reader.Journal())
    {
        StateMachine = reader.Hash(),
        Recoveries = ConfigurationCodec.ReadRecoveries(ref reader),
    };

    public static void Write(ref WireWriter writer, AppendEntries message)
    {
        writer.Index(message.Sequence);
        writer.Index(message.PrevLogIndex);
        writer.Index(message.PrevLogTerm);
        writer.Index(message.LeaderCommit);
        EntryFormat.Write(ref writer, message.Entries);
        writer.OptionalText(message.TraceParent);
    }

    public static AppendEntries ReadAppendEntries(ref WireReader reader, PeerHeader header)
    {
        var sequence = reader.Index();
        var prevLogIndex = reader.Index();
        var prevLogTerm = reader.Index();
        var leaderCommit = reader.Index();
        return new AppendEntries(header, sequence, prevLogIndex, prevLogTerm, EntryFormat.Read(ref reader), leaderCommit)
        {
            TraceParent = reader.TraceParent(),
        };
    }

    public static void Write(ref WireWriter writer, AppendEntriesResponse message)
    {
        writer.Index(message.Sequence);
        writer.Bool(message.Success);
        writer.Index(message.MatchIndex);
        writer.Index(message.ConflictTerm);
        writer.Index(message.ConflictIndex);
        writer.Bool(message.NeedsSnapshot);
    }

    public static AppendEntriesResponse ReadAppendEntriesResponse(ref WireReader reader, PeerHeader header) =>
        new(header, reader.Index(), reader.Bool(), reader.Index(), reader.Index(), reader.Index(), reader.Bool());
}
