using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Services.Releases;

/// <summary>
/// Raises the group's level (docs/internals/membership.md, Levels). A command may raise it as far as the previous release
/// supports. A higher level ends the way back to that release, so only an operator may ask for it.
/// </summary>
internal sealed class LevelChanges(
    NodeState state, NodeOutput output, StateMachineProxy machine, LeaderState leadership, Followers followers,
    VersionSupport version, CommandVersionGate versions, ConfigurationChanges changes)
{
    /// <summary>The reason why the upgrade cannot be finished; null if it can, or is finished.</summary>
    public string? Obstacle => NewestOfAnyMember > Level ? FindObstacle(NewestOfAnyMember)?.Reason : null;

    private int Level => state.Configuration.Level;

    // A leader of the older release must not report an upgrade as finished while others run the newer one.
    private int NewestOfAnyMember => state.Configuration.Servers.Max(server => SupportedBy(server.Id)) ?? state.SupportedLevel;

    /// <summary>
    /// Whether an obstacle may end within a round trip: the followers have had no time to respond to a new leader, or an entry
    /// that all later commands wait for anyway is not committed yet.
    /// </summary>
    private bool IsSettling => state.Now - leadership.StartedAt < 2 * state.Settings.HeartbeatInterval
        || !leadership.Commitment.HasCommittedInTerm || !state.Configurations.IsLatestCommitted;

    /// <summary>Appends the newest level unless the group has it. Returns the refusal if it cannot.</summary>
    public RaftFailure? Finish()
    {
        if (NewestOfAnyMember <= Level || Raise(NewestOfAnyMember) is not var (obstacle, isTemporary))
        {
            return null;
        }

        var reason = $"the group stays at level {Level}, because {obstacle}";
        return isTemporary ? new Unavailable(reason) : new ConfigurationRefused(reason);
    }

    /// <summary>
    /// Appends the level that a command needs, unless the group has it. Returns the refusal if it cannot. That is permanent,
    /// because a client's later commands wait while it retries one.
    /// </summary>
    public RaftFailure? RaiseFor(Apply apply)
    {
        var needed = Level < state.SupportedLevel && machine.Profile.LevelRule is { } rule
            ? rule.LevelOf(apply.Decoded?.Value ?? apply.Command)
            : Level;
        if (needed <= Level)
        {
            return null;
        }

        if (needed > GroupLevel.OfPreviousRelease)
        {
            return Refuse("a higher one rules out a rollback of RaftAkka; once all servers are upgraded, run 'raftctl upgrade "
                + "finish', or send FinishUpgrade");
        }

        return Raise(needed) switch
        {
            null => null,
            (var obstacle, IsTemporary: true) when IsSettling => new Unavailable(Describe(obstacle)),
            var (obstacle, _) => Refuse(obstacle),
        };

        string Describe(string cause) => $"the command needs level {needed}, but the group stays at {Level}, because {cause}";

        CommandNotSupported Refuse(string cause) => new(Describe(cause)) { LacksLevel = true };
    }

    /// <summary>Appends a higher level. Returns the obstacle if it cannot.</summary>
    private (string Reason, bool IsTemporary)? Raise(int level)
    {
        if (FindObstacle(level) is { } obstacle)
        {
            return obstacle;
        }

        if (changes.BlockedReason is { } blocked)
        {
            return (blocked, IsTemporary: true);
        }

        output.Logger.Warning(
            "{Server} raised the group's level to {Level} (from {PreviousLevel}). From now on, a release of RaftAkka that does "
            + "not support it cannot run a server of this group",
            state.Name, level, Level);
        changes.Append(state.Configuration.AtLevel(level));
        return null;
    }

    private (string Reason, bool IsTemporary)? FindObstacle(int level)
    {
        // Nonvoters count, because they store and apply the same entries.
        var members = state.Configuration.Servers;
        if (members.FirstOrDefault(server => SupportedBy(server.Id) < level) is { Id: var behind })
        {
            var capabilities = behind == state.Self ? version.Capabilities : followers.Find(behind)!.Capabilities;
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
