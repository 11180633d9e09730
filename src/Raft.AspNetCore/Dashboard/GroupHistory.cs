using System.Collections.Immutable;
using Raft.Messages;

namespace Raft.AspNetCore.Dashboard;

/// <summary>A periodic sample of a group's state.</summary>
/// <param name="Time">When the sample was taken.</param>
/// <param name="CommitIndex">The highest index known to be committed.</param>
/// <param name="Term">The current term.</param>
/// <param name="Leader">The leader's id, or null if no leader was known.</param>
/// <param name="Times">The command latencies, or null if there were no commands since the previous sample.</param>
internal sealed record GroupSample(DateTimeOffset Time, long CommitIndex, long Term, string? Leader, CommandTimes? Times)
{
    /// <summary>The index of the leader's last entry.</summary>
    public long LastLogIndex { get; init; }

    /// <summary>The rate of commits since the previous sample; null unless one leader reported both in one term.</summary>
    public double? EntriesPerSecond { get; init; }

    /// <summary>For how long this server was paused until <see cref="Time"/>; null if it ran.</summary>
    public TimeSpan? Pause { get; init; }
}

/// <summary>An event shown on the dashboard.</summary>
/// <param name="Time">When this server observed the event.</param>
/// <param name="Text">The description of the event.</param>
/// <param name="IsWarning">Whether the event indicates a problem.</param>
internal sealed record GroupEvent(DateTimeOffset Time, string Text, bool IsWarning);

/// <summary>A server's record of the last ten minutes of its group.</summary>
/// <param name="Own">This server's status, or null if it is unavailable.</param>
/// <param name="Leader">The leader's status, or null if no leader has responded recently.</param>
/// <param name="Samples">The samples, oldest first, one per <see cref="Interval"/>.</param>
/// <param name="Events">The events, newest first.</param>
internal sealed record GroupHistory(
    RaftStatus? Own, RaftStatus? Leader, ImmutableList<GroupSample> Samples, ImmutableList<GroupEvent> Events)
{
    /// <summary>The sampling interval.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private const int MaxSamples = 121;
    private const int MaxEvents = 50;

    public static GroupHistory Empty { get; } = new(null, null, [], []);

    /// <summary>Returns the history with a sample of the current state added.</summary>
    public GroupHistory Record(DateTimeOffset now)
    {
        var (commitIndex, term) = Leader is { } leader
            ? (leader.CommitIndex, leader.Term)
            : (Own?.CommitIndex ?? 0, Own?.Term ?? 0);
        var sample = new GroupSample(now, commitIndex, term, Leader?.ServerId.Value, Times: null)
        {
            LastLogIndex = Leader?.LastLogIndex ?? 0,
        };
        if (Leader is not null && Samples is [.., { Leader: not null } previous] && previous.Term == term && now > previous.Time)
        {
            // After a restart, the commit index jumps over the whole log, but the log does not grow.
            var entries = Math.Max(0, Math.Min(commitIndex - previous.CommitIndex, sample.LastLogIndex - previous.LastLogIndex));
            sample = sample with
            {
                EntriesPerSecond = entries / (now - previous.Time).TotalSeconds,
                Times = entries > 0 ? Leader.CommandTimes : null,
            };
        }

        return Add(sample);
    }

    /// <summary>Returns the history with a period added in which this server has observed nothing.</summary>
    public GroupHistory RecordPause(ServerId self, TimeSpan pause, DateTimeOffset now) =>
        Add(new GroupSample(now, Own?.CommitIndex ?? 0, Own?.Term ?? 0, Leader: null, Times: null) { Pause = pause })
            .Add(new GroupEvent(now, $"this server, {self}, was paused or got no CPU time for {pause.TotalSeconds:0} s", true));

    /// <summary>Returns the history with an event added, if the observation is relevant to operators.</summary>
    public GroupHistory Record(RaftObservation observed, DateTimeOffset now)
    {
        (string Text, bool IsWarning)? line = observed switch
        {
            LeaderChanged { LeaderId.IsNone: true } changed => ($"no leader is known in term {changed.Term}", true),
            LeaderChanged changed => ($"{changed.LeaderId} became leader in term {changed.Term}", false),
            MembershipChanged { IsCommitted: true } changed =>
                ($"the members are {string.Join(", ", changed.Configuration.Servers.Select(Describe))}", false),
            HeartbeatFailed failed => ($"{failed.Follower} stopped responding", true),
            HeartbeatResumed resumed => ($"{resumed.Follower} is responding again", false),
            SnapshotProgress { Activity: SnapshotActivity.Taken } taken =>
                ($"{taken.ServerId} took a snapshot up to entry {taken.Index}", false),
            SnapshotProgress { Activity: SnapshotActivity.Sent } sent =>
                ($"{sent.Peer} received the snapshot up to entry {sent.Index}", false),
            SnapshotProgress { Activity: SnapshotActivity.Installed } installed =>
                ($"{installed.ServerId} installed the snapshot up to entry {installed.Index}", false),
            SnapshotProgress { Activity: SnapshotActivity.Failed, Peer.IsNone: true } failed =>
                ($"{failed.ServerId} failed to take a snapshot", true),
            SnapshotProgress { Activity: SnapshotActivity.Failed } failed =>
                ($"failed to send the snapshot to {failed.Peer}", true),
            _ => null,
        };
        return line is { } description ? Add(new GroupEvent(now, description.Text, description.IsWarning)) : this;
    }

    private GroupHistory Add(GroupSample sample) =>
        this with { Samples = (Samples.Count < MaxSamples ? Samples : Samples.RemoveAt(0)).Add(sample) };

    private GroupHistory Add(GroupEvent added) =>
        this with { Events = (Events.Count < MaxEvents ? Events : Events.RemoveAt(Events.Count - 1)).Insert(0, added) };

    private static string Describe(Server server) =>
        server.Suffrage == Suffrage.Voter ? server.Id.Value : $"{server.Id} (nonvoter)";
}
