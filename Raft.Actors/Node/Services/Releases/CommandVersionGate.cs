using Akka.Event;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Services.Releases;

/// <summary>
/// Raises the group's command version, the state machine version at which its commands are applied, once every member
/// supports a higher one (docs/internals/membership.md, Command versions). Nonvoters are included, because they apply the
/// same commands.
/// </summary>
internal sealed class CommandVersionGate(
    NodeState state, NodeOutput output, VersionSupport version, ReleaseReadiness release, Followers followers)
{
    /// <summary>Whether every member supports a higher version, which has not been appended yet.</summary>
    private bool IsRaiseDue => FindCommonVersion() > state.Configuration.StateMachineVersion;

    /// <summary>
    /// Returns a configuration with the highest version that every member has recently announced, or null if that is not
    /// above the current version, or if a member may still have to be rolled back.
    /// </summary>
    public Configuration? NextConfiguration()
    {
        if (!IsRaiseDue || FindUnconfirmedRelease() is not null)
        {
            return null;
        }

        var configuration = state.Configuration;
        var next = FindCommonVersion();
        output.Logger.Info(
            "{Server} raised the group's command version to {Version} (from {PreviousVersion}), which every member supports. "
            + "From now on, a server whose state machine does not support it cannot serve clients",
            state.Name, next, configuration.StateMachineVersion);
        return configuration.WithStateMachineVersion(next);
    }

    /// <summary>Returns a rejection reason if a command needs a higher version than the group's, or null.</summary>
    public string? GetRejection(int required)
    {
        var configuration = state.Configuration;
        if (required <= configuration.StateMachineVersion)
        {
            return null;
        }

        if (required > state.Settings.StateMachineMaxVersion)
        {
            return $"the command requires state machine version {required}, but raft.state-machine.max-version holds the group "
                + $"at {configuration.StateMachineVersion}; raise or remove that setting";
        }

        if (IsRaiseDue && FindUnconfirmedRelease() is { } unconfirmed)
        {
            return $"the command requires state machine version {required}, but the group stays at "
                + $"{configuration.StateMachineVersion} until {unconfirmed.Id} has found that its release can read the state; "
                + "check that server's readiness";
        }

        var behind = configuration.Servers
            .Select(server => (server.Id, Supported: SupportedBy(server.Id)))
            .Where(server => !(server.Supported >= required))
            .Select(server => server.Supported is { } supported
                ? $"{server.Id} supports {supported}"
                : $"{server.Id} has not announced a version")
            .ToArray();
        return $"the command requires state machine version {required}, but the group is at version "
            + $"{configuration.StateMachineVersion}: "
            + (behind.Length == 0
                ? "it is about to be raised; try again in a moment"
                : $"{string.Join(", ", behind)}; upgrade it, or remove it from the group");
    }

    private int FindCommonVersion()
    {
        var configuration = state.Configuration;
        var supported = configuration.Servers.Min(server => SupportedBy(server.Id) ?? 0);
        return Math.Min(supported, state.Settings.StateMachineMaxVersion ?? supported);
    }

    // A release that cannot read the state must be rolled back, and the earlier one would not support a higher version.
    public Server? FindUnconfirmedRelease() =>
        state.Configuration.Servers.FirstOrDefault(server => FitnessOf(server.Id)?.IsConfirmedIn(state.Term) == false);

    private ReleaseFitness? FitnessOf(ServerId server) =>
        server == state.Self ? release.Fitness : followers.Find(server)?.State?.Release;

    /// <summary>
    /// Returns the version that a member's state machine supports, or null if it has not announced one recently.
    /// </summary>
    private int? SupportedBy(ServerId server)
    {
        if (server == state.Self)
        {
            return version.Capabilities.StateMachineVersion;
        }

        if (followers.HasRecentContact(server))
        {
            return followers.Find(server)?.Capabilities?.StateMachineVersion;
        }

        return null;
    }
}
