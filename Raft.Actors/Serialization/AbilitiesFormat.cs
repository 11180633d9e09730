namespace Raft.Actors.Serialization;

/// <summary>
/// Serializes the optional capability and status fields that follow the identities in heartbeats and their responses.
/// </summary>
internal static class AbilitiesFormat
{
    public static void Write(ref WireWriter writer, Heartbeat message)
    {
        if (message.KnownAbilities is { } known)
        {
            writer.Hash(known);
            if (message.KnownReport is { } revision)
            {
                writer.Hash(revision);
                writer.Bool(message.IsLeaderUntrusted);
            }
        }
    }

    public static IPeerMessage ReadAsked(ref WireReader reader, IPeerMessage message)
    {
        var heartbeat = (Heartbeat)message with { KnownAbilities = reader.Hash() };
        return reader.Remaining > 0
            ? heartbeat with { KnownReport = reader.Hash(), IsLeaderUntrusted = reader.Bool() }
            : heartbeat;
    }

    public static void Write(ref WireWriter writer, HeartbeatResponse message)
    {
        if (message.AbilitiesDigest is not { } digest)
        {
            return;
        }

        writer.Hash(digest);
        writer.Bool(message.Abilities is not null);
        if (message.Abilities is { } abilities)
        {
            writer.Text(abilities.Software);
            writer.Byte(abilities.HighestEntryKind);
            writer.Hashes(abilities.Types);
        }

        // Trailing fields are omitted when they all have their default values.
        if (message.Abilities is { StateMachineVersion: > 0 } || message.NotServing is not null || message.State is not null)
        {
            writer.Index(message.Abilities?.StateMachineVersion ?? 0);
            writer.OptionalText(message.NotServing);
        }

        if (message.State is { } state)
        {
            writer.Index(state.LastApplied);
            writer.Index(state.StoppedAt);
            if (message.MayRest || message.ReportRevision is not null)
            {
                writer.Bool(message.MayRest);
            }

            if (message.ReportRevision is { } revision)
            {
                writer.Hash(revision);
                writer.Bool(message.Report is not null);
                if (message.Report is { } report)
                {
                    IntegrityFormat.Write(ref writer, report);
                }
            }
        }
    }

    public static IPeerMessage ReadAnnounced(ref WireReader reader, IPeerMessage message)
    {
        var (digest, abilities) = (reader.Hash(), reader.Bool() ? Read(ref reader) : null);
        var response = (HeartbeatResponse)message with { AbilitiesDigest = digest, Abilities = abilities };
        if (reader.Remaining == 0)
        {
            return response;
        }

        var version = reader.Int();
        response = response with
        {
            Abilities = version > 0 ? abilities?.With(version) : abilities,
            NotServing = reader.OptionalText(),
            State = reader.Remaining > 0 ? new StateReport(reader.Index(), reader.Index()) : null,
            MayRest = reader.Remaining > 0 && reader.Bool(),
        };
        return reader.Remaining == 0 ? response : response with
        {
            ReportRevision = reader.Hash(),
            Report = reader.Bool() ? IntegrityFormat.ReadReport(ref reader) : null,
        };
    }

    private static Abilities Read(ref WireReader reader)
    {
        var (software, highest) = (reader.Text(), reader.Byte());
        return new Abilities(software, highest, reader.Hashes(Abilities.MaxTypes, "types"));
    }
}
