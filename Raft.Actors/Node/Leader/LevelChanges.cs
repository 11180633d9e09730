using Akka.Event;
using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Leader.Proposals;
using Raft.Actors.Node.Leader.Tracking;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Leader;

/// <summary>
/// Raises the group's level (docs/internals/membership.md, Levels). That ends the way back to the previous release, so it
/// happens only on request: an operator finishes the upgrade, or the application sends a command that needs the level.
/// </summary>
internal sealed class LevelChanges(
    NodeState state, NodeOutput output, StateMachineProxy machine, Followers followers, CommandVersionGate versions,
    ConfigurationChanges changes)
{
    /// <summary>The reason why the upgrade cannot be finished; null if it can, or is finished.</summary>
    public string? Obstacle => FindObstacle(NewestOfAnyMember)?.Reason;

    // A leader of the older release must not report an upgrade as finished while others run the newer one.
    private int NewestOfAnyMember => state.Configuration.Servers.Max(server => SupportedBy(server.Id)) ?? state.SupportedLevel;

    /// <summary>Appends the newest level unless the group has it. Returns the refusal if it cannot.</summary>
    public RaftFailure? Finish() => Raise(NewestOfAnyMember, static reason => new ConfigurationRefused(reason));

    /// <summary>Appends the level that a command needs, unless the group has it. Returns the refusal if it cannot.</summary>
    public RaftFailure? RaiseFor(Apply apply) =>
        state.Configuration.Level < state.SupportedLevel && machine.Profile.LevelRule is { } rule
            ? Raise(rule.LevelOf(apply.Decoded?.Value ?? apply.Command), static reason => new CommandNotSupported(reason))
            : null;

    private RaftFailure? Raise(int level, Func<string, RaftFailure> refuse)
    {
        var current = state.Configuration.Level;
        if (level <= current)
        {
            return null;
        }

        if (FindObstacle(level) is var (obstacle, isTemporary))
        {
            var reason = $"the group stays at level {current}, because {obstacle}";
            return isTemporary ? new Unavailable(reason) : refuse(reason);
        }

        if (changes.BlockedReason is { } blocked)
        {
            return new Unavailable($"the group stays at level {current} for now: {blocked}");
        }

        output.Logger.Warning(
            "{Server} raised the group's level to {Level} (from {PreviousLevel}). From now on, a release of RaftAkka that does "
            + "not support it cannot run a server of this group",
            state.Name, level, current);
        changes.Append(state.Configuration.AtLevel(level));
        return null;
    }

    private (string Reason, bool IsTemporary)? FindObstacle(int level)
    {
        if (level <= state.Configuration.Level)
        {
            return null;
        }

        // Nonvoters count, because they store and apply the same entries.
        var members = state.Configuration.Servers;
        if (members.FirstOrDefault(server => SupportedBy(server.Id) < level) is { Id: var behind })
        {
            var capabilities = behind == state.Self ? machine.Version.Capabilities : followers.Find(behind)!.Capabilities;
            var lack = GroupLevel.DescribeLack(capabilities?.Software, SupportedBy(behind)!.Value, level);
            return ($"{behind} {lack}; upgrade it, or remove it from the group", IsTemporary: false);
        }

        if (members.FirstOrDefault(server => SupportedBy(server.Id) is null) is { Id: var silent })
        {
            return ($"{silent} does not respond, so its release is unknown; start it, or remove it from the group", true);
        }

        // Rolling the application back would roll the library back with it.
        return versions.FindUnconfirmedRelease() is { Id: var unconfirmed }
            ? ($"{unconfirmed} has not yet found that its release can read the state; check that server's readiness", true)
            : null;
    }

    /// <summary>Returns the highest level that a member supports, or null if it has not announced one recently.</summary>
    private int? SupportedBy(ServerId server)
    {
        if (server == state.Self)
        {
            return state.SupportedLevel;
        }

        return followers.HasRecentContact(server) ? followers.Find(server)?.State?.SupportedLevel : null;
    }
}
