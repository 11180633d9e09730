using Akka.Event;
using Raft.Actors.Dispatch;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// A leader's followers: an actor that replicates and one that sends heartbeats for each, from the term's start to its
/// end.
/// </summary>
internal sealed class Followers(NodeState state, Outbox outbox, Leadership leadership, bool isTrusted)
{
    // The actors of servers that were removed and must still learn of it.
    private readonly List<FollowerActors> _leaving = [];
    private LogAdvanced? _published;
    private long _round;

    /// <summary>The members' actors.</summary>
    public ImmutableArray<FollowerActors> Present { get; private set; } = [];

    /// <summary>Whether a server that was removed must still learn of it.</summary>
    public bool AreSomeLeaving => _leaving.Count > 0;

    /// <summary>Whether the log or the commit index has changed since the replicators were shown them.</summary>
    public bool HasNews => _published?.CommitIndex != state.CommitIndex || !ReferenceEquals(_published.Log, state.Log.View);

    /// <summary>The actors of a member; null where the server is no member, or is this one.</summary>
    public FollowerActors? Find(ServerId follower) => Present.FirstOrDefault(known => known.Server.Id == follower);

    /// <summary>
    /// A name for a follower's actor that no other has had and nobody can guess (<see cref="AnswerBox"/>).
    /// </summary>
    public string NewName(ServerId follower) => $"{follower}-{outbox.NewSecret()}-{leadership.Term}";

    /// <summary>The connection to a server in this term.</summary>
    public FollowerLink LinkTo(Server server) =>
        new(state.Settings.Group, state.Self, server.Id, leadership.Term, outbox.Resolve(server))
        {
            Identity = state.Identity.To(state.Configuration.Find(server.Id)),
            CatchUpBytesPerSecond = server.Suffrage == Suffrage.Voter ? 0 : state.Settings.Membership.CatchUpBytesPerSecond,
        };

    /// <summary>
    /// Up to where a follower's journal is known to equal this log; 0 where it is not the journal that the
    /// configuration knows.
    /// </summary>
    public long MatchOf(FollowerActors follower) =>
        follower.Progress is { } progress && state.Configuration.Counts(follower.Server.Id, progress.Journal)
            ? progress.MatchIndex
            : 0;

    /// <summary>Whether a server has answered a heartbeat of late, with whatever journal.</summary>
    public bool IsHeard(ServerId server) =>
        Find(server)?.HeardAt is { } heardAt && state.Now - heardAt <= state.Settings.LeaderLeaseTimeout;

    /// <summary>Starts the actors of members that have none yet.</summary>
    public void Start()
    {
        foreach (var server in state.Configuration.Servers)
        {
            if (server.Id != state.Self && Find(server.Id) is null)
            {
                Present = Present.Add(Start(server));
            }
        }
    }

    private FollowerActors Start(Server server)
    {
        var link = LinkTo(server);

        // Akka.NET compiles whatever is computed inside of the expression, each time.
        var (settings, random) = (state.Settings, new Random(state.Random.Next()));
        var log = new LogAdvanced(state.Log.View, state.CommitIndex, state.Log.Skips.All);
        var (last, interval, timeout) = (log.Log.LastIndex, settings.HeartbeatInterval, settings.HeartbeatTimeout);
        var replicator = Props.Create(() => new ReplicatorActor(link, settings, random, log, last));
        var (wantsReports, trusted) = (settings.AreChecksOn || state.Identity.Build is not null, isTrusted);
        var heartbeat = Props.Create(() => new HeartbeatActor(link, interval, timeout, wantsReports, trusted));
        var name = NewName(server.Id);
        var follower = new FollowerActors(
            server,
            outbox.Spawn(replicator.On(settings.Dispatcher), $"replicator-{name}"),
            outbox.Spawn(heartbeat.On(settings.Dispatcher), $"heartbeat-{name}"));
        if (_round > 0)
        {
            // Those who read now wait for this server too, if it votes.
            outbox.Tell(follower.Heartbeat, new BeginRound(_round));
        }

        return follower;
    }

    /// <summary>Stops all, at the end of the term.</summary>
    public void StopAll()
    {
        foreach (var follower in Present.Concat(_leaving))
        {
            Stop(follower);
        }
    }

    /// <summary>
    /// Takes up another configuration: new members get their actors, those that moved get new ones, and those that were removed
    /// keep theirs until they know it. Its voters count from here on.
    /// </summary>
    public void OnConfigurationChanged()
    {
        foreach (var follower in Present)
        {
            if (state.Configuration.Find(follower.Server.Id) is not { } server)
            {
                Present = Present.Remove(follower);
                _leaving.Add(follower);
                follower.RemovedAt = state.Configurations.LatestIndex;
                outbox.Tell(follower.Replicator, new FinishAt(follower.RemovedAt));
            }
            else if (server.Address != follower.Server.Address)
            {
                Present = Present.Remove(follower);
                Stop(follower);
            }
            else
            {
                follower.Server = server;
            }
        }

        foreach (var returned in _leaving.Where(leaving => state.Configuration.Contains(leaving.Server.Id)).ToArray())
        {
            LetGo(returned.Server.Id);
        }

        Start();
        leadership.Commitment.SetVoters(state.Configuration.Voters);
        foreach (var follower in Present)
        {
            // A new voter has confirmed entries before it counted.
            leadership.Commitment.Match(follower.Server.Id, MatchOf(follower));
        }
    }

    /// <summary>Lets go of servers whose removal is committed and that had their time to learn of it.</summary>
    public void LetGoOfRemoved()
    {
        foreach (var leaving in _leaving.ToArray())
        {
            if (leaving.LeavesUntil is null && leaving.RemovedAt <= state.CommitIndex)
            {
                leaving.LeavesUntil = state.Now + state.Settings.ElectionTimeout;
            }
            else if (leaving.LeavesUntil <= state.Now)
            {
                LetGo(leaving.Server.Id);
            }
        }
    }

    /// <summary>A removed server knows of its removal.</summary>
    public void LetGo(ServerId removed)
    {
        if (_leaving.Find(leaving => leaving.Server.Id == removed) is { } leaving)
        {
            Stop(leaving);
            _leaving.Remove(leaving);
        }
    }

    /// <summary>
    /// Shows the replicators what is new: entries as soon as they are in the log, beside the leader's own write
    /// (10.2.1).
    /// </summary>
    public void Publish()
    {
        if (!HasNews)
        {
            return;
        }

        _published = new LogAdvanced(state.Log.View, state.CommitIndex, state.Log.Skips.All);
        foreach (var follower in Present)
        {
            outbox.Tell(follower.Replicator, _published);
        }

        foreach (var leaving in _leaving)
        {
            outbox.Tell(leaving.Replicator, _published);
        }
    }

    /// <summary>Has every follower asked whether this server still leads, by a heartbeat at once.</summary>
    public void BeginRound(long round)
    {
        _round = round;
        var begin = new BeginRound(round);
        foreach (var follower in Present)
        {
            outbox.Tell(follower.Heartbeat, begin);
        }
    }

    /// <summary>A follower that was silent answers again: what waits for it need not wait any longer.</summary>
    public void OnReturned(FollowerReturned returned)
    {
        outbox.Logger.Info("{0} hears from {1} again after {2}", state.Name, returned.Follower, returned.SilentFor);
        if (Find(returned.Follower) is { } follower)
        {
            outbox.Tell(follower.Replicator, returned);
            if (follower.Transfer is { } transfer)
            {
                outbox.Tell(transfer.Sender, returned);
            }
        }
    }

    /// <summary>Makes the heartbeats say whether this leader's state can repair others.</summary>
    public void AnnounceTrust(bool trusted)
    {
        if (trusted != isTrusted)
        {
            isTrusted = trusted;
            foreach (var follower in Present)
            {
                outbox.Tell(follower.Heartbeat, new LeaderTrust(trusted));
            }
        }
    }

    /// <summary>Heartbeats go on at another pace.</summary>
    public void SetPace()
    {
        foreach (var follower in Present.Concat(_leaving))
        {
            SetPace(follower, state.Settings.HeartbeatInterval);
        }
    }

    /// <summary>One follower's heartbeats go on at another interval.</summary>
    public void SetPace(FollowerActors follower, TimeSpan interval) =>
        outbox.Tell(follower.Heartbeat, new HeartbeatPace(interval, state.Settings.HeartbeatTimeout));

    private void Stop(FollowerActors follower)
    {
        outbox.Stop(follower.Replicator);
        outbox.Stop(follower.Heartbeat);
        if (follower.Transfer is { } transfer)
        {
            outbox.Stop(transfer.Sender);
        }
    }
}
