using Akka.Event;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus.Membership;

/// <summary>
/// Tracks whether this server is a member of its group, and warns when its settings no longer match the group's
/// configuration.
/// </summary>
internal sealed class LocalMembership(NodeState state, NodeOutput output)
{
    private bool _wasMember;
    private long? _unreportedRemoval;
    private bool _hasWarnedOfStaleList;

    /// <summary>
    /// Whether the server should shut down because it was removed: it has been a member since the node started, its removal
    /// is committed, and <c>raft.shutdown-on-remove</c> is on.
    /// </summary>
    public bool ShouldShutDown =>
        state.Settings.ShutdownOnRemove && _wasMember && state.Configurations.IsLatestCommitted
        && !state.Configuration.Contains(state.Self);

    /// <summary>Records whether a committed configuration, such as a snapshot's, includes this server.</summary>
    public void RecordMembership(Configuration committed)
    {
        if (committed.Contains(state.Self))
        {
            _wasMember = true;
            _unreportedRemoval = null;
        }
    }

    /// <summary>Handles a newly committed configuration.</summary>
    public void OnCommitted(long index, Configuration configuration)
    {
        output.Logger.Info(
            "{Server} learned that the configuration at index {Index} is committed: {Configuration}",
            state.Name, index, configuration);
        WarnIfServerListIsStale(configuration);
        RecordMembership(configuration);
        if (_wasMember && !configuration.Contains(state.Self))
        {
            _unreportedRemoval ??= index;
        }
    }

    /// <summary>
    /// Warns once of a removal, when no leader contacts the server any more. Until then, the server may be catching up to a
    /// later entry that adds it again.
    /// </summary>
    public void WarnIfRemoved()
    {
        if (_unreportedRemoval is { } index && !state.Configuration.Contains(state.Self))
        {
            _unreportedRemoval = null;
            output.Logger.Warning(
                "{Server} was removed from its group by entry {Index}: stop it, or add it again", state.Name, index);
        }
    }

    /// <summary>
    /// Warns if the group has other members, but the settings would make this server bootstrap a group by itself after losing
    /// its disk. This happens when the settings were changed after the group grew. Only this server can detect it, and only
    /// while it has its journal.
    /// </summary>
    public void WarnIfSoloBootstrapPossible()
    {
        if (SingleServerBootstrap.FindCause(state.Settings) is { } setting
            && state.Configuration.Servers.Any(server => server.Id != state.Self))
        {
            output.Logger.Warning(
                "{Server} belongs to a group ({Configuration}), but {Setting}: if it lost its disk, it would bootstrap a "
                + "second group by itself. List the other servers too, or leave the list empty, and restart it; it keeps its "
                + "data",
                state.Name, state.Configuration, setting);
        }
    }

    /// <summary>
    /// Warns if <c>raft.servers</c> lists none of the current voters. If the listed servers lost their disks, they would
    /// bootstrap a second group, and none of them would know that one exists.
    /// </summary>
    private void WarnIfServerListIsStale(Configuration configuration)
    {
        var listed = state.Settings.InitialConfiguration.Voters;
        if (!_hasWarnedOfStaleList && !listed.IsEmpty && configuration.Contains(state.Self) && !listed.Any(configuration.IsVoter))
        {
            _hasWarnedOfStaleList = true;
            output.Logger.Warning(
                "{Server}: raft.servers lists the voters {ListedVoters}, but the group's voters are {Voters}. If the listed "
                + "servers lost their disks, they would bootstrap a second group. List the current voters on every server, or "
                + "leave the list empty",
                state.Name, string.Join(", ", listed), string.Join(", ", configuration.Voters));
        }
    }
}
