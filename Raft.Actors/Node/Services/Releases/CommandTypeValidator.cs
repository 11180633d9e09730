using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Services.Releases;

/// <summary>
/// Protects rolling upgrades (docs/operations/maintenance.md). Servers announce the types, properties and enum members that
/// they can read, and the leader rejects a command that uses one that a member is known to lack. A partly upgraded group
/// therefore commits nothing that would stop some of its servers.
/// </summary>
internal sealed class CommandTypeValidator(
    NodeState state, StateMachineProxy machine, VersionSupport version, Followers followers, LogReader reader)
{
    // Limits one scan of the log, which can hold a gigabyte. Scanning this much blocks the leader for some tens of
    // milliseconds.
    private const long MaxBytesPerScan = 4 * 1024 * 1024;

    // The log scan pauses until this time after it reaches its byte limit, so that the leader can process its mailbox.
    private TimeSpan _pausedUntil;

    /// <summary>
    /// Returns a rejection reason if a member is known to lack something that the command uses, or null. A member that
    /// has not responded in this term has announced nothing, and does not block the command; it stops at the entry instead.
    /// </summary>
    public string? GetRejection(Proposal proposal)
    {
        // Only the leader decodes the command of a transaction.
        if (machine.Profile.HasTransactions)
        {
            return null;
        }

        // If the leader has decoded the command, a member with the same types can too.
        if (!proposal.Data.IsObject || (proposal.Decoded is not null && !HasFollowerWithOtherTypes()))
        {
            return null;
        }

        var payloadTypes = machine.Profile.Codec.TypesIn(proposal.Data);
        if (FirstUnsupported(payloadTypes, version.Capabilities) is { } unsupported)
        {
            return $"server {state.Self}, the leader, does not support '{unsupported}'";
        }

        foreach (var follower in followers.Members)
        {
            // A nonvoter that has already stopped serving has nothing to lose.
            var isProtected = follower.NotServing is null || state.Configuration.IsVoter(follower.Server.Id);
            if (isProtected && follower.Capabilities is { } known && FirstUnsupported(payloadTypes, known) is { } name)
            {
                return $"server {follower.Server.Id} does not support '{name}' yet: upgrade it, or list the type in its "
                    + "raft.types; until then, commands that use it are rejected";
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the reason why a server is not yet known to support every type in the log, or null if it is. The scan is
    /// incremental, so a long log takes several calls.
    /// </summary>
    public string? CheckLogTypes(Capabilities capabilities, PendingChange change)
    {
        // Whatever the leader has been able to apply, a server with the same types can apply too.
        if (capabilities.Digest == version.Capabilities.Digest && machine.StoppedAt is null)
        {
            return null;
        }

        var log = state.Log.View;
        var types = change.Types is { } progress && progress.Digest == capabilities.Digest
            ? progress
            : new CheckedTypes(capabilities.Digest, 0, null);
        var unsupported = types.MissingType;
        var index = Math.Max(types.UpTo, log.BaseIndex);
        var scannedBytes = 0L;
        var budget = state.Now < _pausedUntil ? 0 : MaxBytesPerScan;
        while (unsupported is null && index < log.LastIndex && scannedBytes < budget)
        {
            if (reader.Find(log, index + 1) is not { } entry)
            {
                reader.Read(log, index + 1);
                break;
            }

            reader.ReleaseUpTo(++index);
            scannedBytes += entry.Size;
            unsupported = FirstUnsupportedIn(entry, capabilities);
        }

        if (scannedBytes >= MaxBytesPerScan || (budget > 0 && reader.IsReading))
        {
            _pausedUntil = state.Now + (state.Settings.HeartbeatInterval / 2);
        }

        change.Types = new CheckedTypes(capabilities.Digest, index, unsupported);
        if (unsupported is not null)
        {
            return $"it does not support '{unsupported}', which is in the log; upgrade it, or list the type in its raft.types";
        }

        if (index < log.LastIndex)
        {
            return $"its supported types are being checked against the log: {index} of {log.LastIndex} entries";
        }

        return null;
    }

    public bool HasFollowerWithOtherTypes()
    {
        foreach (var follower in followers.Members)
        {
            if (follower.Capabilities is { } known && known.Digest != version.Capabilities.Digest)
            {
                return true;
            }
        }

        return false;
    }

    private static string? FirstUnsupported(IReadOnlyList<CarriedType> payloadTypes, Capabilities capabilities)
    {
        foreach (var type in payloadTypes)
        {
            if (!capabilities.SupportsType(type.Hash))
            {
                return type.Name;
            }
        }

        return null;
    }

    private string? FirstUnsupportedIn(LogEntry entry, Capabilities capabilities) =>
        entry.Kind == EntryKind.Command ? FirstUnsupported(machine.Profile.Codec.TypesIn(entry.Data), capabilities) : null;
}
