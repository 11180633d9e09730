using Akka.Event;
using Raft.Actors.Dispatch;
using Raft.Actors.Membership;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Serialization;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// Changes of the configuration, one server at a time (dissertation, chapter 4). A configuration counts from when it is appended;
/// the arithmetic is in <see cref="ConfigurationRules"/>, <see cref="QuorumHealth"/> and <see cref="CatchUp"/>.
/// </summary>
internal sealed class ConfigurationChanges(
    NodeState state, Outbox outbox, Leadership leadership, Followers followers, HandOver handOver, Intake intake,
    CommandTypes types, MachineState machine)
{
    private PendingChange? _change;

    /// <summary>
    /// Why no change may begin; null where one may. One change at a time, and none before the leader has committed an
    /// entry of its own term: without the second rule two leaders in turn could each commit by a majority that does not
    /// overlap the other's (raft-dev, "bug in single-server membership changes", 2015). Nor by a leader that hears no
    /// quorum: one that wakes from a pause knows nothing of the disks that were lost meanwhile, and would leave a
    /// majority that needs one of them (seeds 731001130, 731005064).
    /// </summary>
    public string? WhyNotNow =>
        leadership.QuorumSilence > state.Settings.LeaderLeaseTimeout
            ? $"no quorum has answered the leader for {state.Settings.LeaderLeaseTimeout.TotalSeconds:0.###} s; "
                + "try again in a moment"
        : !leadership.Commitment.HasCommittedInTerm
            ? $"the leader has not committed an entry of its term {state.Term} yet; try again in a moment"
        : !state.Configurations.IsLatestCommitted ? $"the change of entry {state.Configurations.LatestIndex} is not committed yet"
        : _change is { } other ? InWords(other)
        : null;

    /// <summary>
    /// The obstacle that keeps a server from becoming a voter though it has caught up; null where nothing does, or no such change
    /// is under way.
    /// </summary>
    public string? WhyWaits(ServerId server) => _change is { } change && change.Request.Server == server ? change.Waits : null;

    /// <summary>An operator asks for a change.</summary>
    public void OnRequest(MembershipRequest request)
    {
        if (handOver.IsUnderWay)
        {
            outbox.Reply(handOver.RefusalOfNewWork());
            return;
        }

        MakeWayFor(request);
        if ((WhyNotNow ?? WhyNoCompany(request) ?? WhyNotRemovable(request)) is { } reason)
        {
            outbox.Reply(new ConfigurationRefused(reason));
            return;
        }

        Begin(request, outbox.Sender, hasAnswered: false);
    }

    /// <summary>Appends another configuration, which counts at once.</summary>
    public void Append(Configuration next)
    {
        outbox.Logger.Info("{0} changes the configuration in entry {1} to {2}", state.Name, state.Log.LastIndex + 1, next);
        if (_change is { } change)
        {
            change.Index = state.Log.LastIndex + 1;
        }

        state.Append(intake.NewEntry(EntryKind.Configuration, ConfigurationCodec.Encode(next)));
        followers.OnConfigurationChanged();
    }

    /// <summary>
    /// A configuration is committed: the change that brought it is done, unless its server must still catch up.
    /// </summary>
    public void OnCommitted(long index, Configuration configuration)
    {
        if (_change is { } change && change.Index == index)
        {
            change.Index = 0;
            if (change.CatchUp is null)
            {
                End(new ConfigurationChanged(index, configuration));
            }
        }
    }

    /// <summary>Makes a nonvoter a voter once it has caught up.</summary>
    public void BeginCatchUp(MembershipRequest request, IActorRef client) => BeginCatchUp(new PendingChange(request, client));

    /// <summary>
    /// A new voter votes once it is close to the log and answers heartbeats; one that takes too long stays a nonvoter.
    /// </summary>
    public void PromoteIfClose()
    {
        if (_change is not { CatchUp: { } catchUp } change || !state.Configurations.IsLatestCommitted)
        {
            return;
        }

        var now = state.Now;
        var server = change.Request.Server;
        var progress = followers.Find(server)?.Progress;
        if (state.Configuration.Find(server) is not { Suffrage: Suffrage.Nonvoter })
        {
            End(new ConfigurationRefused($"server {server} is not a nonvoter any more"));
        }
        else if (IsClose() && (change.Waits = WhyNotPromoted(server, change)) is null)
        {
            outbox.Logger.Info("{0} promotes {1}, which has caught up in {2} rounds", state.Name, server, catchUp.Rounds);
            change.CatchUp = null;
            Append(ConfigurationRules.Promote(state.Configuration, server, progress!.Journal)!);
        }
        else if (catchUp.IsOver(now))
        {
            var timeout = $"{catchUp.Timeout.TotalSeconds:0.###} s";
            End(new ConfigurationRefused(
                change.Waits is { } reason
                    ? $"server {server} stays a nonvoter: within {timeout} it did not become fit to vote: {reason}. "
                        + "Add it as a voter again then"
                    : $"server {server} has not caught up within {timeout} and stays a nonvoter; is it running, "
                        + "and does it reach the leader? Add it as a voter again to go on"));
        }

        bool IsClose() =>
            catchUp.IsClose(progress?.MatchIndex ?? 0, state.Log.LastIndex, now)
            && progress is { Journal.IsNone: false }
            && leadership.Lease.LastContact(server) is { } contact
            && now - contact <= state.Settings.LeaderLeaseTimeout;
    }

    /// <summary>The server that is to be added or to move has answered, or has not in time.</summary>
    public void OnServerProbed(ServerProbed probed)
    {
        if (_change is not { Probe: { } probe } change || !probe.Equals(outbox.Sender))
        {
            return;
        }

        _change = null;
        if (handOver.IsUnderWay)
        {
            outbox.Tell(change.Client, handOver.RefusalOfNewWork());
        }
        else if (probed.HasAnswered)
        {
            Begin(change.Request, change.Client, hasAnswered: true);
        }
        else
        {
            var address = change.Request is AddVoter voter ? voter.Address : ((AddNonvoter)change.Request).Address;
            var server = change.Request.Server;
            outbox.Logger.Warning(
                "{0} leaves the configuration as it is: nobody answers at {1} as {2}", state.Name, address, server);
            var waited = state.Settings.Membership.AnswerTimeout.TotalSeconds;
            outbox.Tell(
                change.Client,
                new ConfigurationRefused(
                    $"nobody answers at {address} as server {server} of group '{state.Settings.Group}' within {waited:0.###} s. "
                    + "Is it running, under that id, and can the leader reach it? A server with another group's data does not "
                    + "answer either: its log says so. Force the change if the server is to be down"));
        }
    }

    /// <summary>
    /// The leadership ends: a change that has begun has an open outcome; one that still waited for its server was not
    /// done.
    /// </summary>
    public void LoseLeadership()
    {
        if (_change is { Probe: not null } asked)
        {
            GiveUpProbe(asked, new NotLeader(default, null));
        }

        End(new LeadershipLost(Math.Max(_change?.Index ?? 0, state.Configurations.LatestIndex), leadership.Term));
    }

    /// <summary>The node ends: says so.</summary>
    public void Fail(Func<long, RaftFailure> openOutcome)
    {
        if (_change is { } change)
        {
            End(openOutcome(change.Index));
        }
    }

    private static string InWords(PendingChange change) => change.Probe is null
        ? $"{change.Request.Server} is being made a voter and has to "
            + (change.Waits is { } reason ? $"become fit to vote first: {reason}" : "catch up first")
        : $"the leader waits for an answer of {change.Request.Server}, which is to be added or to move";

    /// <summary>Ends what a new request takes the place of.</summary>
    private void MakeWayFor(MembershipRequest request)
    {
        // Its server is given up, so that what it waits for is no reason to let it stay.
        if (request is RemoveServer && _change is { CatchUp: not null } abandoned && abandoned.Request.Server == request.Server
            && state.Configurations.IsLatestCommitted)
        {
            End(new ConfigurationRefused($"server {request.Server} was removed before it had caught up"));
        }

        if (request is RemoveServer && _change is { Probe: not null } asked && asked.Request.Server == request.Server)
        {
            GiveUpProbe(asked, new ConfigurationRefused($"server {request.Server} was to be removed before it had answered"));
        }

        if (_change is { CatchUp: not null } own && own.Client.IsNobody() && state.Configurations.IsLatestCommitted)
        {
            // A lost journal's server, which the leader makes a voter again by itself, goes on afterwards.
            _change = null;
        }
    }

    /// <summary>Begins a change, or asks its server first whether it is there.</summary>
    private void Begin(MembershipRequest request, IActorRef client, bool hasAnswered)
    {
        var (configuration, latestIndex) = (state.Configuration, state.Configurations.LatestIndex);
        var step = ConfigurationRules.Step(configuration, latestIndex, request);
        if ((step.Refusal ?? (step.Next is { } result ? WhyNoMajority(request, result) : null)) is { } refusal)
        {
            outbox.Tell(client, new ConfigurationRefused(refusal));
            return;
        }

        if (step is { Next: null, Promotes: false })
        {
            outbox.Tell(client, new ConfigurationChanged(latestIndex, configuration));
            return;
        }

        if (!hasAnswered && step.Next?.Find(request.Server) is { } placed && MustAnswerFirst(request))
        {
            Probe(request, client, placed);
            return;
        }

        var change = new PendingChange(request, client);
        _change = change;
        if (step.Next is { } next)
        {
            Append(next);
        }

        if (step.Promotes)
        {
            BeginCatchUp(change);
        }
    }

    private void BeginCatchUp(PendingChange change)
    {
        var timeout = (change.Request as AddVoter)?.CatchUpTimeout ?? state.Settings.Membership.CatchUpTimeout;
        change.CatchUp = new CatchUp(state.Log.LastIndex, state.Now, state.Settings.ElectionTimeout, timeout);
        _change = change;
    }

    /// <summary>Why this server must not get company yet (<see cref="LoneBeginning"/>); null where it may.</summary>
    private string? WhyNoCompany(MembershipRequest request) =>
        request is AddVoter or AddNonvoter
        && !state.Configuration.Contains(request.Server)
        && state.Configuration.Servers is [var only] && only.Id == state.Self
        && LoneBeginning.Why(state.Settings) is { } setting
            ? $"{setting}: if it lost its disk it would begin another group by itself. "
                + "Name the servers to come too, or none, and restart it; its data stay as they are"
            : null;

    /// <summary>
    /// Returns the reason against removing a server from a partition map's group, or null. The map of a new leader may be
    /// outdated until it has applied the first entry of its term.
    /// </summary>
    private string? WhyNotRemovable(MembershipRequest request) =>
        request is not RemoveServer { Force: false } || state.Settings.Kind == GroupKind.Ordinary
            || !state.Configuration.Contains(request.Server) ? null
        : machine.RemovalCheck is { } check && machine.LastApplied >= leadership.Commitment.StartIndex ? check(request.Server)
        : "the leader has not applied the current partition map yet; try again in a moment";

    /// <summary>Why the change would leave no majority that follows; null where it would not, or is forced.</summary>
    private string? WhyNoMajority(MembershipRequest request, Configuration next) =>
        request.Force ? null : QuorumHealth.WhyNot(state.Configuration, next, IsHealthy);

    /// <summary>Whether a voter answers heartbeats with the journal that its vote belongs to. The leader hears itself.</summary>
    private bool IsHealthy(ServerId voter) =>
        voter == state.Self
            ? state.Configuration.Counts(state.Self, state.Identity.Journal)
            : followers.Find(voter) is { } follower
                && state.Configuration.Counts(voter, follower.KnownJournal)
                && leadership.Lease.IsHeard(
                    voter, hasConfirmed: followers.MatchOf(follower) > 0, state.Now, state.Settings.LeaderLeaseTimeout);

    /// <summary>
    /// Whether the server has to answer before the configuration says where it is. A leader need not ask itself.
    /// </summary>
    private bool MustAnswerFirst(MembershipRequest request) =>
        !request.Force && request is AddVoter or AddNonvoter && request.Server != state.Self;

    /// <summary>Asks the server whether it is there. No other change is begun meanwhile.</summary>
    private void Probe(MembershipRequest request, IActorRef client, Server server)
    {
        var (link, settings) = (followers.LinkTo(server), state.Settings);
        var (interval, timeout) = (settings.HeartbeatInterval, settings.Membership.AnswerTimeout);
        var probe = Props.Create(() => new ProbeActor(link, interval, timeout));
        _change = new PendingChange(request, client)
        {
            Probe = outbox.Spawn(probe.On(settings.Dispatcher), $"probe-{followers.NewName(server.Id)}"),
        };
    }

    private void GiveUpProbe(PendingChange change, IRaftReply answer)
    {
        outbox.Stop(change.Probe!);
        End(answer);
    }

    /// <summary>
    /// Why a server that has caught up does not vote yet; null where it may. Its vote would belong to a journal that is
    /// lost, would count towards a majority that cannot apply what it commits, or would have the leader refuse commands that
    /// the group uses.
    /// </summary>
    private string? WhyNotPromoted(ServerId server, PendingChange change) =>
        followers.Find(server) is not { } follower || !(follower.AnsweredSentAt >= (change.CloseSince ??= state.Now))
            ? "it has not answered a heartbeat since it caught up"
        : follower.Journal != follower.Progress?.Journal ? "it answers with another journal than the one that caught up"
        : follower.NotServing is { } reason ? $"it serves nobody: {reason}"
        : (follower.Abilities?.StateMachineVersion ?? 0) < state.Configuration.StateMachineVersion
            ? $"its state machine supports version {follower.Abilities?.StateMachineVersion ?? 0}, "
                + $"and the group's commands are of version {state.Configuration.StateMachineVersion}"
        : follower.Abilities is { } abilities ? types.WhyNotAllRead(abilities, change)
        : null;

    private void End(IRaftReply answer)
    {
        if (_change is { } change)
        {
            outbox.Tell(change.Client, answer);
        }

        _change = null;
    }
}
