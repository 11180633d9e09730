using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Protocol.Wire;

/// <summary>Serializes heartbeats and their responses.</summary>
internal static class HeartbeatFormat
{
    // The flags before a response's state report.
    private const byte HasState = 1;
    private const byte HasMetadata = 2;

    public static void Write(ref WireWriter writer, Heartbeat message)
    {
        writer.Index(message.Sequence);
        writer.Hash(message.KnownCapabilities);
        WriteRevision(ref writer, message.KnownReport);
        writer.Bool(message.IsLeaderUntrusted);
        writer.Bool(message.ClaimsLease);
        writer.Index(message.LeaderApplied);
        writer.Index(message.FewestFindings);
    }

    public static Heartbeat ReadHeartbeat(ref WireReader reader, PeerHeader header) => new(header, reader.Index())
    {
        KnownCapabilities = reader.Hash(),
        KnownReport = ReadRevision(ref reader),
        IsLeaderUntrusted = reader.Bool(),
        ClaimsLease = reader.Bool(),
        LeaderApplied = reader.Index(),
        FewestFindings = reader.Index(),
    };

    public static void Write(ref WireWriter writer, HeartbeatResponse message)
    {
        writer.Index(message.Sequence);
        writer.Hash(message.CapabilitiesDigest);
        writer.Bool(message.Capabilities is not null);
        if (message.Capabilities is { } capabilities)
        {
            writer.Text(capabilities.Software);
            writer.Byte(capabilities.HighestEntryKind);
            writer.Hashes(capabilities.Types);
            writer.Index(capabilities.StateMachineVersion);
        }

        writer.OptionalText(message.NotServing);
        var hasMetadata = message.State?.Metadata.Count > 0;
        writer.Byte((byte)((message.State is null ? 0 : HasState) | (hasMetadata ? HasMetadata : 0)));
        if (message.State is { } state)
        {
            writer.Index(state.LastApplied);
            writer.Index(state.StoppedAt);
            writer.OptionalText(state.Lagging);
            WriteFitness(ref writer, state.Release);
            writer.Index(state.LeaderPriority);
            writer.Index(state.UnreachablePeers);
            writer.Signed(state.WallClock);
            WritePace(ref writer, state.Pace);
            if (hasMetadata)
            {
                ConfigurationCodec.WriteMetadata(ref writer, state.Metadata);
            }
        }

        WriteRevision(ref writer, message.ReportRevision);
        writer.Bool(message.Report is not null);
        if (message.Report is { } report)
        {
            IntegrityFormat.Write(ref writer, report);
        }

        writer.Bool(message.LowDisk is not null);
        if (message.LowDisk is { } disk)
        {
            writer.Index(disk.FreeBytes);
            writer.Index(disk.ReserveBytes);
        }

        writer.Index(message.State?.SupportedLevel ?? GroupLevel.First);
    }

    public static HeartbeatResponse ReadResponse(ref WireReader reader, PeerHeader header)
    {
        var response = ReadRequiredFields(ref reader, header);
        var level = reader.Remaining > 0 ? reader.Int() : GroupLevel.First;
        return response.State is { } state ? response with { State = state with { SupportedLevel = level } } : response;
    }

    private static HeartbeatResponse ReadRequiredFields(ref WireReader reader, PeerHeader header) => new(header, reader.Index())
    {
        CapabilitiesDigest = reader.Hash(),
        Capabilities = reader.Bool() ? ReadCapabilities(ref reader) : null,
        NotServing = reader.OptionalText(),
        State = reader.Choice(HasState, HasMetadata, "state flag", out var flags) == HasState
            ? ReadState(ref reader, hasMetadata: flags != 0)
            : null,
        ReportRevision = ReadRevision(ref reader),
        Report = reader.Bool() ? IntegrityFormat.ReadReport(ref reader) : null,
        LowDisk = reader.Bool() ? new DiskSpace(reader.Index(), reader.Index()) : null,
    };

    public static void WritePace(ref WireWriter writer, Pace pace)
    {
        writer.Index(pace.Write.Ticks);
        writer.Index(pace.Command.Ticks);
    }

    public static Pace ReadPace(ref WireReader reader) => new(new TimeSpan(reader.Index()), new TimeSpan(reader.Index()));

    private static void WriteFitness(ref WireWriter writer, ReleaseFitness? fitness)
    {
        writer.Bool(fitness is not null);
        if (fitness is { } known)
        {
            writer.Index(known.CheckedTerm);
            writer.Index(known.Findings);
        }
    }

    private static void WriteRevision(ref WireWriter writer, ulong? revision)
    {
        writer.Bool(revision is not null);
        if (revision is { } value)
        {
            writer.Hash(value);
        }
    }

    private static ulong? ReadRevision(ref WireReader reader) => reader.Bool() ? reader.Hash() : null;

    private static Capabilities ReadCapabilities(ref WireReader reader) =>
        new(reader.Text(), reader.Byte(), reader.Hashes(Capabilities.MaxTypes, "types"), reader.Int());

    private static StateReport ReadState(ref WireReader reader, bool hasMetadata) => new(reader.Index(), reader.Index())
    {
        Lagging = reader.OptionalText(),
        Release = reader.Bool() ? new ReleaseFitness(reader.Index(), reader.Index()) : null,
        LeaderPriority = reader.Int(),
        UnreachablePeers = reader.Int(),
        WallClock = reader.Signed(),
        Pace = ReadPace(ref reader),
        Metadata = hasMetadata ? ConfigurationCodec.ReadMetadata(ref reader) : ServerMetadata.Empty,
    };
}
