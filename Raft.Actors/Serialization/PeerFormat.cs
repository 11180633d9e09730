namespace Raft.Actors.Serialization;

/// <summary>
/// Serializes peer messages. Each starts with a header whose layout never changes: version (a byte), group, sender and
/// receiver (strings), and term (a varint). The version-specific fields follow, and then the group and journal identities
/// (<see cref="PeerIdentity"/>). Readers ignore trailing bytes, so a field may be appended within a version if older readers
/// can safely ignore it.
/// </summary>
internal static class PeerFormat
{
    private const int IdentitySize = 32;

    public static void Write(ref WireWriter writer, PeerHeader header)
    {
        writer.Byte(header.Version);
        writer.Text(header.Group);
        writer.Server(header.From);
        writer.Server(header.To);
        writer.Index(header.Term);
    }

    public static PeerHeader ReadHeader(ref WireReader reader) =>
        new(reader.Byte(), reader.Name(), reader.Server(), reader.Server(), reader.Index());

    /// <summary>
    /// Writes the <see cref="PeerIdentity"/> that follows a message's fields: its length, the group identity, the sender's
    /// and receiver's journal identities, and then the group kind and state machine hash unless they have default values.
    /// </summary>
    public static void Write(ref WireWriter writer, PeerIdentity? identity)
    {
        if (identity is not null)
        {
            var hasStateMachineHash = identity.StateMachine != 0;
            var hasKind = hasStateMachineHash || identity.Kind != GroupKind.Ordinary;
            writer.Index(IdentitySize + (hasKind ? 1 : 0) + (hasStateMachineHash ? sizeof(ulong) : 0));
            writer.Group(identity.Group);
            writer.Journal(identity.Sender);
            writer.Journal(identity.Receiver);
            if (hasKind)
            {
                writer.Byte((byte)identity.Kind);
            }

            if (hasStateMachineHash)
            {
                writer.Hash(identity.StateMachine);
            }
        }
    }

    /// <summary>
    /// Reads the group and journal identities that follow a message's fields; returns null if the sender's version does not
    /// write them.
    /// </summary>
    public static PeerIdentity? ReadIdentity(ref WireReader reader)
    {
        if (reader.Remaining == 0)
        {
            return null;
        }

        var identity = new WireReader(reader.Bytes());
        return new PeerIdentity(identity.Group(), identity.Journal(), identity.Journal())
        {
            Kind = identity.Remaining > 0 ? (GroupKind)identity.Byte() : GroupKind.Ordinary,
            StateMachine = identity.Remaining >= sizeof(ulong) ? identity.Hash() : 0,
        };
    }

    public static void Write(ref WireWriter writer, RequestPreVote message)
    {
        writer.Index(message.LastLogIndex);
        writer.Index(message.LastLogTerm);
    }

    public static RequestPreVote ReadRequestPreVote(ref WireReader reader, PeerHeader header) =>
        new(header, reader.Index(), reader.Index());

    public static void Write(ref WireWriter writer, PreVoteResponse message)
    {
        writer.Index(message.CampaignTerm);
        writer.Bool(message.Granted);
    }

    public static PreVoteResponse ReadPreVoteResponse(ref WireReader reader, PeerHeader header) =>
        new(header, reader.Index(), reader.Bool());

    public static void Write(ref WireWriter writer, RequestVote message)
    {
        writer.Index(message.LastLogIndex);
        writer.Index(message.LastLogTerm);
        writer.Bool(message.LeadershipTransfer);
    }

    public static RequestVote ReadRequestVote(ref WireReader reader, PeerHeader header) =>
        new(header, reader.Index(), reader.Index(), reader.Bool());

    public static void Write(ref WireWriter writer, VoteResponse message) => writer.Bool(message.Granted);

    public static VoteResponse ReadVoteResponse(ref WireReader reader, PeerHeader header) => new(header, reader.Bool());

    public static void Write(ref WireWriter writer, AppendEntries message)
    {
        writer.Index(message.Sequence);
        writer.Index(message.PrevLogIndex);
        writer.Index(message.PrevLogTerm);
        writer.Index(message.LeaderCommit);
        EntryFormat.Write(ref writer, message.Entries);
    }

    public static AppendEntries ReadAppendEntries(ref WireReader reader, PeerHeader header)
    {
        var sequence = reader.Index();
        var prevLogIndex = reader.Index();
        var prevLogTerm = reader.Index();
        var leaderCommit = reader.Index();
        return new AppendEntries(header, sequence, prevLogIndex, prevLogTerm, EntryFormat.Read(ref reader), leaderCommit);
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

    public static void Write(ref WireWriter writer, Heartbeat message) => writer.Index(message.Sequence);

    public static Heartbeat ReadHeartbeat(ref WireReader reader, PeerHeader header) => new(header, reader.Index());

    public static void Write(ref WireWriter writer, HeartbeatResponse message) => writer.Index(message.Sequence);

    public static HeartbeatResponse ReadHeartbeatResponse(ref WireReader reader, PeerHeader header) =>
        new(header, reader.Index());

    public static void Write(ref WireWriter writer, Quiesce message) => writer.Hash(message.Token);

    public static Quiesce ReadQuiesce(ref WireReader reader, PeerHeader header) => new(header, reader.Hash());

    public static void Write(ref WireWriter writer, CoalescedHeartbeat message)
    {
        writer.Hash(message.Digest);
        writer.Hashes(message.Tokens);
    }

    public static CoalescedHeartbeat ReadCoalescedHeartbeat(ref WireReader reader, PeerHeader header) =>
        new(header, reader.Hash(), reader.Hashes(CoalescedHeartbeat.MaxTokens, "tokens"));
}
