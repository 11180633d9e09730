using Raft.Actors.Membership;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Serialization;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// Protects rolling upgrades (docs/run.md). Servers announce the types that they can deserialize, and the leader rejects a
/// command with a type that a voter is known not to support. A partly upgraded group therefore commits nothing that would
/// stop some of its servers.
/// </summary>
internal sealed class CommandTypes(NodeState state, MachineState machine, Followers followers)
{
    // A log can hold a gigabyte. Scanning this much of it blocks the leader for some tens of milliseconds.
    private const long ComparedAtOnce = 16 * 1024 * 1024;

    // After each full slice the scan pauses, so that the leader can process its mailbox.
    private TimeSpan _pausesUntil;

    /// <summary>
    /// Returns a rejection reason if the leader or a voter is known not to support a type in the command, or null. A voter
    /// that has not responded in this term has announced nothing, and does not block the command.
    /// </summary>
    public string? WhyNotRead(Proposal proposal)
    {
        if (!proposal.Data.IsObject)
        {
            return null;
        }

        var carried = machine.Codec.TypesIn(proposal.Data);
        if (FirstLacking(carried, machine.Version.Abilities) is { } unread)
        {
            return $"server {state.Self}, the leader, does not support the type '{unread}'";
        }

        foreach (var follower in followers.Present)
        {
            if (state.Configuration.IsVoter(follower.Server.Id) && follower.Abilities is { } abilities
                && FirstLacking(carried, abilities) is { } name)
            {
                return $"server {follower.Server.Id} does not support the type '{name}' yet: upgrade it, or list the type in "
                    + $"its raft.types; until then, commands with that type are rejected";
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the reason why a server is not yet known to support every type in the log, or null if it is. The scan is
    /// incremental, so a long log takes several calls.
    /// </summary>
    public string? WhyNotAllRead(Abilities abilities, PendingChange change)
    {
        var log = state.Log.View;
        var types = change.Types is { } known && known.Digest == abilities.Digest
            ? known
            : new CheckedTypes(abilities.Digest, 0, null);
        var (lacked, index, compared) = (types.Lacked, Math.Max(types.UpTo, log.BaseIndex), 0L);
        var most = state.Now < _pausesUntil ? 0 : ComparedAtOnce;
        while (lacked is null && index < log.LastIndex && compared < most)
        {
            var entry = log[++index];
            compared += entry.Size;
            lacked = LackedIn(entry, abilities);
        }

        if (compared >= ComparedAtOnce)
        {
            _pausesUntil = state.Now + (state.Settings.HeartbeatInterval / 2);
        }

        change.Types = new CheckedTypes(abilities.Digest, index, lacked);
        return lacked is not null ? $"it does not support the type '{lacked}', which is in the log; list the type in its raft.types"
            : index < log.LastIndex ? $"its supported types are being checked against the log: {index} of {log.LastIndex} entries"
            : null;
    }

    private static string? FirstLacking(IReadOnlyList<CarriedType> carried, Abilities abilities)
    {
        foreach (var type in carried)
        {
            if (!abilities.Reads(type.Hash))
            {
                return type.Name;
            }
        }

        return null;
    }

    private string? LackedIn(LogEntry entry, Abilities abilities) =>
        entry.Kind == EntryKind.Command ? FirstLacking(machine.Codec.TypesIn(entry.Data), abilities) : null;
}
