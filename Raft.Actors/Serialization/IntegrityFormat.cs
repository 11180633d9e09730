using System.Runtime.InteropServices;

namespace Raft.Actors.Serialization;

/// <summary>
/// Encodes consistency checks for the log, the status and heartbeats. In the log they are the data of barrier entries, which
/// release 0.1.0 stores and ignores, so they need no new entry kind and an upgrade can be rolled back.
/// </summary>
internal static class IntegrityFormat
{
    private const byte StartEntry = 1;
    private const byte ResultEntry = 2;

    // The smallest encoded replica result, in bytes: a server ID, a journal identity, an outcome, two flags and an index.
    private const int MinimumReplicaSize = 13;

    public static EncodedPayload Encode(VerifyReplicas start)
    {
        var writer = new WireWriter(64);
        writer.Byte(StartEntry);
        writer.Server(start.Source);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    public static EncodedPayload Encode(ConsistencyCheck result)
    {
        var writer = new WireWriter(256);
        writer.Byte(ResultEntry);
        Write(ref writer, result);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    /// <summary>Returns whether an entry belongs to a consistency check.</summary>
    public static bool IsCheckEntry(LogEntry entry) =>
        entry.Kind == EntryKind.Barrier && entry.Data.Bytes.Span is [StartEntry or ResultEntry, ..];

    /// <summary>
    /// Decodes a consistency check entry into a <see cref="VerifyReplicas"/> or a <see cref="ConsistencyCheck"/>.
    /// </summary>
    /// <exception cref="MalformedMessageException">The data is malformed.</exception>
    public static object Decode(LogEntry entry)
    {
        var reader = new WireReader(entry.Data.Bytes);
        return reader.Byte() == StartEntry ? new VerifyReplicas { Source = reader.Server() } : ReadCheck(ref reader);
    }

    public static void Write(ref WireWriter writer, ReplicaReport report)
    {
        var block = writer.BeginBlock();
        writer.Hash(report.Revision);
        writer.Hash(report.Incarnation);
        Write(ref writer, report.Build);
        writer.Index(report.CheckIndex);
        writer.Bool(report.IsHashing);
        Write(ref writer, report.Hash);
        writer.Bool(report.NeedsCheck);
        writer.Bool(report.IsCopy);
        writer.Bool(report.IsDamaged);
        writer.Bool(report.IsolatedAt is not null);
        if (report.IsolatedAt is { } index)
        {
            writer.Index(index);
        }

        writer.EndBlock(block);
    }

    public static ReplicaReport ReadReport(ref WireReader message)
    {
        var reader = new WireReader(message.Block());
        return new ReplicaReport(reader.Hash(), reader.Hash())
        {
            Build = ReadBuild(ref reader),
            CheckIndex = reader.Index(),
            IsHashing = reader.Bool(),
            Hash = ReadHash(ref reader),
            NeedsCheck = reader.Bool(),
            IsCopy = reader.Bool(),
            IsDamaged = reader.Bool(),
            IsolatedAt = reader.Bool() ? reader.Index() : null,
        };
    }

    /// <summary>Returns whether a status has non-default integrity fields, which must therefore be written.</summary>
    public static bool HasFields(RaftStatus status) => status.Build is not null || status.Integrity != IntegrityStatus.Unchecked;

    public static void Write(ref WireWriter writer, RaftStatus status)
    {
        var (block, integrity) = (writer.BeginBlock(), status.Integrity);
        Write(ref writer, status.Build);
        foreach (var follower in status.Followers.IsDefault ? [] : status.Followers)
        {
            Write(ref writer, follower.Build);
        }

        writer.OptionalText(integrity.NotChecked);
        writer.OptionalText(integrity.Problem);
        writer.Bool(integrity.IsIsolated);
        writer.Index(integrity.Repairs);
        writer.Bool(integrity.LastCheck is not null);
        if (integrity.LastCheck is { } check)
        {
            Write(ref writer, check);
        }

        writer.EndBlock(block);
    }

    public static RaftStatus ReadInto(RaftStatus status, ref WireReader message)
    {
        var reader = new WireReader(message.Block());
        var (build, followers) = (ReadBuild(ref reader), status.Followers.ToArray());
        for (var i = 0; i < followers.Length; i++)
        {
            followers[i] = followers[i] with { Build = ReadBuild(ref reader) };
        }

        return status with
        {
            Build = build,
            Followers = ImmutableCollectionsMarshal.AsImmutableArray(followers),
            Integrity = new IntegrityStatus
            {
                NotChecked = reader.OptionalText(),
                Problem = reader.OptionalText(),
                IsIsolated = reader.Bool(),
                Repairs = reader.Int(),
                LastCheck = reader.Bool() ? ReadCheck(ref reader) : null,
            },
        };
    }

    private static void Write(ref WireWriter writer, ConsistencyCheck check)
    {
        writer.Index(check.Index);
        writer.Byte((byte)check.Outcome);
        writer.Index(check.Replicas.Length);
        foreach (var replica in check.Replicas)
        {
            writer.Server(replica.ServerId);
            writer.Byte((byte)replica.Outcome);
            Write(ref writer, replica.Hash);
            writer.Journal(replica.Journal);
            writer.Index(replica.LastAgreedIndex);
            writer.Bool(replica.IsCopy);
        }

        writer.Server(check.Source);
    }

    private static ConsistencyCheck ReadCheck(ref WireReader reader)
    {
        var (index, outcome) = (reader.Index(), (CheckOutcome)reader.Choice((byte)CheckOutcome.NoMajority, "check outcome"));
        var replicas = new ReplicaCheck[reader.Count(MinimumReplicaSize)];
        for (var i = 0; i < replicas.Length; i++)
        {
            replicas[i] = new ReplicaCheck(
                reader.Server(),
                (ReplicaOutcome)reader.Choice((byte)ReplicaOutcome.Differs, "replica outcome"),
                ReadHash(ref reader))
            {
                Journal = reader.Journal(),
                LastAgreedIndex = reader.Index(),
                IsCopy = reader.Bool(),
            };
        }

        return new ConsistencyCheck(index, outcome, ImmutableCollectionsMarshal.AsImmutableArray(replicas))
        {
            Source = reader.Server(),
        };
    }

    private static void Write(ref WireWriter writer, StateHash? hash)
    {
        writer.Bool(hash is not null);
        if (hash is var (format, value))
        {
            writer.Hash(format);
            writer.Hash((ulong)(value >> 64));
            writer.Hash((ulong)value);
        }
    }

    private static StateHash? ReadHash(ref WireReader reader) =>
        reader.Bool() ? new StateHash(reader.Hash(), new UInt128(reader.Hash(), reader.Hash())) : null;

    private static void Write(ref WireWriter writer, ServerBuild? build)
    {
        writer.Bool(build is not null);
        if (build is not null)
        {
            writer.Text(build.StateMachine);
            writer.Text(build.Build);
            writer.Text(build.Runtime);
        }
    }

    private static ServerBuild? ReadBuild(ref WireReader reader) =>
        reader.Bool() ? new ServerBuild(reader.Text(), reader.Text(), reader.Text()) : null;
}
