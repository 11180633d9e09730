using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>Encodes consistency checks and confirmations for the log, the status and heartbeats.</summary>
internal static class IntegrityFormat
{
    // The smallest encoded replica result, in bytes: a server ID, a journal identity, an outcome, two flags and an index.
    private const int MinimumReplicaSize = 13;

    public static EncodedPayload Encode(CheckStart start)
    {
        var writer = new WireWriter(64);
        writer.Bool(start.Scrubs);
        writer.Server(start.Source);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    public static EncodedPayload Encode(ConsistencyCheck result)
    {
        var writer = new WireWriter(256);
        Write(ref writer, result);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    public static EncodedPayload Encode(WitnessEntry witness)
    {
        var writer = new WireWriter(256);
        Write(ref writer, witness.Request);
        ConfigurationCodec.Write(ref writer, witness.Configuration);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    /// <summary>Returns whether an entry belongs to a consistency check.</summary>
    public static bool IsCheckEntry(LogEntry entry) => entry.Kind is EntryKind.StartCheck or EntryKind.CheckResult;

    /// <summary>
    /// Decodes an entry into a <see cref="CheckStart"/>, a <see cref="ConsistencyCheck"/> or a <see cref="WitnessEntry"/>.
    /// </summary>
    /// <exception cref="MalformedMessageException">The data is malformed.</exception>
    public static object Decode(LogEntry entry)
    {
        var reader = new WireReader(entry.Data.Bytes);
        return entry.Kind switch
        {
            EntryKind.StartCheck => new CheckStart(reader.Bool(), reader.Server()),
            EntryKind.Witness => new WitnessEntry(ReadWitnessState(ref reader), ConfigurationCodec.Read(ref reader)),
            _ => ReadCheck(ref reader),
        };
    }

    public static void Write(ref WireWriter writer, WitnessState request)
    {
        writer.Bool(request.IncludesSessions);
        writer.Server(request.Exporter);
        writer.Index(request.Export);
    }

    public static WitnessState ReadWitnessState(ref WireReader reader) =>
        new(reader.Bool()) { Exporter = reader.Server(), Export = reader.Index() };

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

    public static void Write(ref WireWriter writer, ConsistencyCheck check)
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
        writer.Hash(check.ConfirmedBuild);
    }

    public static ConsistencyCheck ReadCheck(ref WireReader reader)
    {
        var index = reader.Index();
        var outcome = (CheckOutcome)reader.Choice((byte)CheckOutcome.Damaged, "check outcome");
        var replicas = new ReplicaCheck[reader.Count(MinimumReplicaSize)];
        for (var i = 0; i < replicas.Length; i++)
        {
            replicas[i] = new ReplicaCheck(
                reader.Server(),
                (ReplicaOutcome)reader.Choice((byte)ReplicaOutcome.Damaged, "replica outcome"),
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
            ConfirmedBuild = reader.Hash(),
        };
    }

    public static void Write(ref WireWriter writer, StateHash? hash)
    {
        writer.Bool(hash is not null);
        if (hash is var (format, value))
        {
            writer.Hash(format);
            writer.Hash((ulong)(value >> 64));
            writer.Hash((ulong)value);
        }
    }

    public static StateHash? ReadHash(ref WireReader reader) =>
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
