using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>Manages a leader's followers for one term. Each follower has a replicator actor and a heartbeat actor.</summary>
internal sealed class Followers(NodeState state, NodeOutput output, LeaderState leadership, LeaderReport announced)
{
    // Removed servers that have not yet learned of their removal.
    private readonly List<FollowerActors> _leaving = [];
    private LogAdvanced? _published;
    private long _round;

    /// <summary>The followers in the current configuration.</summary>
    public ImmutableArray<FollowerActors> Members { get; private set; } = [];

    /// <summary>Whether the log or the commit index has changed since they were last published to the replicators.</summary>
    public bool HasUnpublishedChanges =>
        _published?.CommitIndex != state.CommitIndex || !ReferenceEquals(_published.Log, state.Log.View);

    /// <summary>
    /// Returns the actors and replication state of a follower, or null if the server is not a member or is this server.
    /// </summary>
    public FollowerActors? Find(ServerId follower) => Members.FirstOrDefault(known => known.Server.Id == follower);

    /// <summary>Returns a follower's journal identity: the one that it has reported, or else the configuration's.</summary>
    public JournalIdentity JournalOf(FollowerActors follower) =>
        follower.KnownJournal.IsNone ? state.Configuration.Find(follower.Server.Id)?.Journal ?? default : follower.KnownJournal;

    /// <summary>Generates a unique, unguessable name for a follower's actor (see <see cref="ResponseEndpointActor"/>).</summary>
    public string NewName(ServerId follower) => $"{follower}-{output.NewSecret()}-{leadership.Term}";

    /// <summary>
    /// Creates the <see cref="FollowerLink"/> with which a replication actor addresses a server during this term.
    /// </summary>
    public FollowerLink LinkTo(Server server) =>
        new(state.Settings.Group, state.Self, server.Id, leadership.Term, output.Resolve(server))
        {
            Identity = state.Identity.ForPeer(server.Id, state.Configuration),
            Address = server.Address,
            ClaimsLease = state.Settings.Reads.Lease,
        };

    /// <summary>Returns a follower's match index, or 0 if its journal is not the one recorded in the configuration.</summary>
    public long MatchIndexOf(FollowerActors follower) =>
        follower.Progress is { } progress && state.Configuration.MatchesJournal(follower.Server.Id, progress.Journal)
            ? progress.MatchIndex
            : 0;

    /// <summary>Returns whether a server has responded to a heartbeat recently, regardless of its journal identity.</summary>
    public bool HasRecentContact(ServerId server) =>
        Find(server)?.LastResponseAt is { } lastContact && state.Now - lastContact <= state.Settings.LeaderLeaseTimeout;

    /// <summary>Returns whether a follower responds, accepts entries, and has not lost its journal.</summary>
    public bool IsStoring(FollowerActors follower) =>
        HasRecentContact(follower.Server.Id) && follower.Progress?.State == ProgressState.Replicate
        && state.Configuration.MatchesJournal(follower.Server.Id, follower.KnownJournal);

    /// <summary>Describes a follower's release if it does not support the group's level; otherwise null.</summary>
    public string? FindIncompatibility(ServerId server) =>
        Find(server) is { State.SupportedLevel: var supported } follower && supported < state.Configuration.Level
            ? $"it {GroupLevel.DescribeLack(follower.Capabilities?.Software, supported, state.Configuration.Level)}; upgrade it"
            : null;

    /// <summary>Returns the time within which a majority of the voters completes a journal write.</summary>
    public TimeSpan GetQuorumWriteTime()
    {
        var times = state.Configuration.Voters.Select(voter => Find(voter)?.Pace.Write ?? state.WriteTime);
        return state.LimitWriteTime(times.Order().ElementAt(state.Configuration.QuorumSize - 1));
    }

    /// <summary>Notifies the replicators of slow disks, so that they do not take a late response for a lost one.</summary>
    public void PublishWriteTimes()
    {
        foreach (var follower in Members)
        {
            var time = state.LimitWriteTime(follower.Pace.Write);
            if ((time - follower.NotifiedWriteTime).Duration() > state.Settings.Replication.ResponseTimeout / 4)
            {
                follower.NotifiedWriteTime = time;
                output.Tell(follower.Replicator, new WriteTimeChanged(time));
            }
        }
    }

    /// <summary>Starts the actors for members that do not have any yet.</summary>
    public void Start()
    {
        foreach (var server in state.Configuration.Servers)
        {
            if (server.Id != state.Self && Find(server.Id) is null)
            {
                Members = Members.Add(Start(server));
            }
        }
    }

    private FollowerActors Start(Server server)
    {
        var link = LinkTo(server);

        // Copy to locals first: Akka.NET compiles any computation inside the Props expression on every call.
        var settings = state.Settings;
        var random = new Random(state.Random.Next());
        var log = new LogAdvanced(state.Log.View, state.CommitIndex, state.Log.Skips.All);

        // A new leader has just appended its no-op, so this is the paper's initial nextIndex.
        var nextIndex = log.Log.LastIndex;
        var interval = settings.HeartbeatInterval;
        var timeout = settings.HeartbeatTimeout;
        var remoting = output.Remoting;
        var replicator = Props.Create(() => new ReplicatorActor(link, remoting, settings, random, log, nextIndex));
        var wantsReports = settings.AreChecksEnabled || state.Identity.Build is not null;
        var report = announced;
        var heartbeat = Props.Create(() => new HeartbeatActor(link, interval, timeout, wantsReports, report));
        var name = NewName(server.Id);
        var follower = new FollowerActors(
            server,
            output.Spawn(replicator.On(settings.Dispatcher), $"replicator-{name}"),
            output.Spawn(heartbeat.On(settings.Dispatcher), $"heartbeat-{name}"));
        if (_round > 0)
        {
            // If this server is a voter, the reads in the current round may need its acknowledgement too.
            output.Tell(follower.Heartbeat, new BeginRound(_round));
        }

        return follower;
    }

    /// <summary>Stops the actors of all followers at the end of the leadership.</summary>
    public void StopAll()
    {
        foreach (var follower in Members.Concat(_leaving))
        {
            Stop(follower);
        }
    }

    /// <summary>
    /// Applies a new configuration, whose voters count toward the quorum immediately. Starts actors for new members, and
    /// replaces those of members whose address changed. Removed members keep their actors until they have learned of their
    /// removal.
    /// </summary>
    public void OnConfigurationChanged()
    {
        foreach (var follower in Members)
        {
            if (state.Configuration.Find(follower.Server.Id) is not { } server)
            {
                Members = Members.Remove(follower);
                _leaving.Add(follower);
                follower.RemovedAt = state.Configurations.LatestIndex;
                output.Tell(follower.Replicator, new FinishAt(follower.RemovedAt));
            }
            else if (server.Address != follower.Server.Address)
            {
                Members = Members.Remove(follower);
                Stop(follower);
            }
            else
            {
                follower.Server = server;
            }
        }

        foreach (var returned in _leaving.Where(leaving => state.Configuration.Contains(leaving.Server.Id)).ToArray())
        {
            ReleaseRemoved(returned.Server.Id);
        }

        Start();
        leadership.Commitment.SetVoters(state.Configuration.Voters);
        foreach (var follower in Members)
        {
            // A newly promoted voter has already acknowledged entries as a nonvoter.
            leadership.Commitment.Match(follower.Server.Id, MatchIndexOf(follower));
        }
    }

    /// <summary>Stops replicating to removed servers one election timeout after their removal was committed.</summary>
    public void ReleaseExpiredRemovals()
    {
        foreach (var leaving in _leaving.ToArray())
        {
            if (leaving.RemovalDeadline is null && leaving.RemovedAt <= state.CommitIndex)
            {
                leaving.RemovalDeadline = state.Now + state.Settings.ElectionTimeout;
            }
            else if (leaving.RemovalDeadline <= state.Now)
            {
                ReleaseRemoved(leaving.Server.Id);
            }
        }
    }

    /// <summary>Stops the actors of a removed server.</summary>
    public void ReleaseRemoved(ServerId removed)
    {
        if (_leaving.Find(leaving => leaving.Server.Id == removed) is { } leaving)
        {
            Stop(leaving);
            _leaving.Remove(leaving);
        }
    }

    /// <summary>
    /// Publishes the log and the commit index to the replicators. Entries are replicated in parallel with the leader's own
    /// journal write (dissertation 10.2.1).
    /// </summary>
    public void Publish()
    {
        if (!HasUnpublishedChanges)
        {
            return;
        }

        _published = new LogAdvanced(state.Log.View, state.CommitIndex, state.Log.Skips.All);
        foreach (var follower in Members)
        {
            output.Tell(follower.Replicator, _published);
        }

        foreach (var leaving in _leaving)
        {
            output.Tell(leaving.Replicator, _published);
        }
    }

    /// <summary>Sends a follower the commit index without delay, because reads wait for it there.</summary>
    public void HastenCommitIndex(ServerId server)
    {
        if (Find(server) is { } follower && follower.WantedCommitIndex < state.CommitIndex)
        {
            follower.WantedCommitIndex = state.CommitIndex;
            output.Tell(follower.Replicator, new CommitIndexWanted(state.CommitIndex));
        }
    }

    /// <summary>Sends an immediate heartbeat to every follower to confirm that this server is still the leader.</summary>
    public void BeginRound(long round)
    {
        _round = round;
        SendHeartbeats();
    }

    /// <summary>Sends an immediate heartbeat of the current round to every follower.</summary>
    public void SendHeartbeats()
    {
        var begin = new BeginRound(_round);
        foreach (var follower in Members)
        {
            output.Tell(follower.Heartbeat, begin);
        }
    }

    /// <summary>
    /// Notifies a follower's replicator and snapshot sender that the follower is responding again, so that they stop backing
    /// off.
    /// </summary>
    public void OnReturned(FollowerReturned returned)
    {
        output.Logger.Info(
            "{Server} regained contact with {Follower} after {Duration}", state.Name, returned.Follower, returned.SilentFor);
        if (Find(returned.Follower) is { } follower)
        {
            output.Tell(follower.Replicator, returned);
            if (follower.Transfer is { } transfer)
            {
                output.Tell(transfer.Sender, returned);
            }
        }
    }

    /// <summary>Announces in the heartbeats whether this leader's state can be used to repair other replicas.</summary>
    public void AnnounceTrust(bool isTrusted) => Announce(announced with { IsTrusted = isTrusted });

    /// <summary>Announces in the heartbeats how far this leader has applied its log.</summary>
    public void AnnounceApplied(long index) => Announce(announced with { LastApplied = index });

    /// <summary>Announces in the heartbeats how well the best member's release fits the data.</summary>
    public void AnnounceFewestFindings(long findings) => Announce(announced with { FewestFindings = findings });

    /// <summary>Applies the configured heartbeat interval to all followers.</summary>
    public void SetHeartbeatInterval()
    {
        var timing = new HeartbeatTiming(state.Settings.HeartbeatInterval, state.Settings.HeartbeatTimeout);
        foreach (var follower in Members.Concat(_leaving))
        {
            output.Tell(follower.Heartbeat, timing);
        }
    }

    private void Announce(LeaderReport report)
    {
        if (report == announced)
        {
            return;
        }

        announced = report;
        foreach (var follower in Members)
        {
            output.Tell(follower.Heartbeat, report);
        }
    }

    private void Stop(FollowerActors follower)
    {
        output.Stop(follower.Replicator);
        output.Stop(follower.Heartbeat);
        if (follower.Transfer is { } transfer)
        {
            output.Stop(transfer.Sender);
        }
    }
}
