using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Observation;
using Raft.Actors.Replication;
using Raft.Actors.Telemetry;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// Reports the status of a leader's followers to observers, metrics and operators. It does not affect the protocol.
/// </summary>
internal sealed class FollowerReports(
    NodeState state, MachineState machine, Leadership leadership, Followers followers, Observing observing)
{
    private readonly FollowerSilence _silence = new();
    private readonly TimeSpan _since = state.Now;

    /// <summary>Publishes failed and resumed heartbeats, and the progress of snapshot transfers, to observers.</summary>
    public void OnTick()
    {
        var (group, self, now) = (state.Settings.Group, state.Self, state.Now);
        _silence.Retain(follower => followers.Find(follower) is not null);
        foreach (var follower in followers.Present)
        {
            var id = follower.Server.Id;
            switch (_silence.Look(id, ContactWith(follower), now, state.Settings.HeartbeatTimeout))
            {
                case { } silentFor when silentFor > TimeSpan.Zero:
                    observing.Tell(new HeartbeatFailed(group, self, id, silentFor));
                    break;
                case not null:
                    observing.Tell(new HeartbeatResumed(group, self, id));
                    break;
            }

            if (follower.Transfer is { } transfer && follower.ToldTransfer != transfer.Progress)
            {
                var progress = transfer.Progress;
                follower.ToldTransfer = progress;
                observing.TellSnapshot(SnapshotActivity.Sending, id, progress.Index, progress.BytesSent, progress.Bytes);
            }
        }

        if (ServerMetrics.AreFollowersWatched)
        {
            ShowInMetrics();
        }
    }

    /// <summary>Updates the gauges for follower lag and last contact.</summary>
    public void ShowInMetrics() => state.Metrics.Show(leadership.Term, [.. followers.Present.Select(SeenOf)]);

    /// <summary>Returns the replication status of each follower.</summary>
    public IEnumerable<FollowerStatus> Statuses() => followers.Present.Select(StatusOf);

    /// <summary>
    /// Returns the time of the last contact with a follower. Quiescence counts as contact here, but never for the leader
    /// lease.
    /// </summary>
    private TimeSpan? ContactWith(FollowerActors follower) =>
        leadership.Lease.LastContact(follower.Server.Id) is var contact && follower.RestedUntil > contact
            ? follower.RestedUntil
            : contact;

    private FollowerSeen SeenOf(FollowerActors follower) => new(
        follower.Server.Id,
        Math.Max(0, state.Log.LastIndex - (follower.Progress?.MatchIndex ?? 0)),
        follower.RestToken is null ? ContactWith(follower) ?? _since : null);

    private FollowerStatus StatusOf(FollowerActors follower) => new(
        follower.Server.Id,
        follower.Progress?.State ?? ProgressState.Probe,
        follower.Progress?.MatchIndex ?? 0,
        follower.Progress?.NextIndex ?? leadership.Commitment.StartIndex,
        follower.RestToken is null ? state.Now - ContactWith(follower) : TimeSpan.Zero)
    {
        Transfer = follower.Transfer?.Progress,
        Build = follower.Report?.Build,
        Software = follower.Abilities?.Software,
        LacksTypes = follower.Abilities is { } abilities
            ? machine.Version.Abilities.Types.Count(type => !abilities.Reads(type))
            : 0,
    };
}
