namespace Raft.Actors.Protocol.Serialization;

/// <summary>
/// Serializes the optional capability and status fields of heartbeats and their responses.
/// </summary>
internal static class CapabilitiesFormat
{
    public static void Write(ref WireWriter writer, Heartbeat message)
    {
        if (message.KnownCapabilities is { } knownDigest)
        {
            writer.Hash(knownDigest);
            if (message.KnownReport is { } revision)
            {
                writer.Hash(revision);
                writer.Bool(message.IsLeaderUntrusted);
                writer.Bool(message.ClaimsLease);
            }
        }
    }

    public static IPeerMessage ReadHeartbeatFields(ref WireReader reader, IPeerMessage message)
    {
        var heartbeat = (Heartbeat)message with { KnownCapabilities = reader.Hash() };
        return reader.Remaining > 0
            ? heartbeat with { KnownReport = reader.Hash(), IsLeaderUntrusted = reader.Bool(), ClaimsLease = reader.Bool() }
            : heartbeat;
    }

    public static void Write(ref WireWriter writer, HeartbeatResponse message)
    {
        if (message.CapabilitiesDigest is not { } digest)
        {
            return;
        }

        writer.Hash(digest);
        writer.Bool(message.Capabilities is not null);
        if (message.Capabilities is { } capabilities)
        {
            writer.Text(capabilities.Software);
            writer.Byte(capabilities.HighestEntryKind);
            writer.Hashes(capabilities.Types);
        }

        // Trailing fields are omitted when they all have their default values.
        if (message.Capabilities is { StateMachineVersion: > 0 } || message.NotServing is not null || message.State is not null)
        {
            writer.Index(message.Capabilities?.StateMachineVersion ?? 0);
            writer.OptionalText(message.NotServing);
        }

        if (message.State is { } state)
        {
            writer.Index(state.LastApplied);
            writer.Index(state.StoppedAt);

            // The fields are positional, so the disk space needs a revision before it. Revision 0 matches no report.
            var reportRevision = message.ReportRevision ?? (message.LowDisk is null ? null : 0);
            if (message.CanQuiesce || reportRevision is not null)
            {
                writer.Bool(message.CanQuiesce);
            }

            if (reportRevision is { } revision)
            {
                writer.Hash(revision);
                writer.Bool(message.Report is not null);
                if (message.Report is { } report)
                {
                    IntegrityFormat.Write(ref writer, report);
                }
            }

            if (message.LowDisk is { } disk)
            {
                writer.Index(disk.FreeBytes);
                writer.Index(disk.ReserveBytes);
            }
        }
    }

    public static IPeerMessage ReadResponseFields(ref WireReader reader, IPeerMessage message)
    {
        var digest = reader.Hash();
        var capabilities = reader.Bool() ? Read(ref reader) : null;
        var response = (HeartbeatResponse)message with { CapabilitiesDigest = digest, Capabilities = capabilities };
        if (reader.Remaining == 0)
        {
            return response;
        }

        var version = reader.Int();
        response = response with
        {
            Capabilities = version > 0 ? capabilities?.With(version) : capabilities,
            NotServing = reader.OptionalText(),
            State = reader.Remaining > 0 ? new StateReport(reader.Index(), reader.Index()) : null,
            CanQuiesce = reader.Remaining > 0 && reader.Bool(),
        };
        return reader.Remaining == 0 ? response : response with
        {
            ReportRevision = reader.Hash(),
            Report = reader.Bool() ? IntegrityFormat.ReadReport(ref reader) : null,
            LowDisk = reader.Remaining > 0 ? new DiskSpace(reader.Index(), reader.Index()) : null,
        };
    }

    private static Capabilities Read(ref WireReader reader)
    {
        var software = reader.Text();
        var highest = reader.Byte();
        return new Capabilities(software, highest, reader.Hashes(Capabilities.MaxTypes, "types"));
    }
}
