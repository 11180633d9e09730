using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// Performs single-server membership changes (dissertation, chapter 4). A configuration takes effect as soon as it is
/// appended. The rules are in <see cref="ConfigurationRules"/>, <see cref="QuorumHealth"/> and <see cref="CatchUp"/>.
/// </summary>
/// <remarks>
/// There is no joint consensus, which would need a second kind of quorum for commits, votes, leader leases and reads.
/// </remarks>
internal sealed class ConfigurationChanges(
    NodeState state, NodeOutput output, LeaderState leadership, Followers followers,
    LeadershipTransferTracker leadershipTransfer, IMemberPolicy policy)
{
    private PendingChange? _change;

    /// <summary>The reason why no membership change may start now; null if one may.</summary>
    /// <remarks>
    /// Only one change runs at a time, and none starts before the leader has committed an entry of its own term. Without the
    /// second rule, two successive leaders could commit with disjoint majorities (raft-dev, "bug in single-server membership
    /// changes", 2015).
    /// <para>The leader also needs recent contact with a quorum. After a pause it would not know which servers have lost their
    /// disks in the meantime, and could create a configuration whose majority depends on one of them.</para>
    /// </remarks>
    public string? BlockedReason
    {
        get
        {
            if (leadership.TimeSinceQuorumContact > state.Settings.LeaderLeaseTimeout)
            {
                return "the leader has had no response from a quorum for "
                    + $"{state.Settings.LeaderLeaseTimeout.TotalSeconds:0.###} s; try again in a moment";
            }

            if (!leadership.Commitment.HasCommittedInTerm)
            {
                return $"the leader has not committed an entry of its term {state.Term} yet; try again in a moment";
            }

            if (!state.Configurations.IsLatestCommitted)
            {
                return $"the configuration change at index {state.Configurations.LatestIndex} is not committed yet";
            }

            if (_change is { } other)
            {
                return Describe(other);
            }

            return null;
        }
    }

    /// <summary>
    /// Returns the reason why a server that has caught up is not promoted yet, or null if there is none or the server is not
    /// being promoted.
    /// </summary>
    public string? GetPendingPromotionReason(ServerId server) =>
        _change is { } change && change.Request.Server == server ? change.DelayReason : null;

    /// <summary>Handles an operator's membership change request.</summary>
    public void OnRequest(MembershipRequest request)
    {
        if (leadershipTransfer.IsInProgress)
        {
            output.Reply(leadershipTransfer.RejectionForNewRequests());
            return;
        }

        CancelIfSupersededBy(request);
        Begin(request, output.Sender, hasWaited: false);
    }

    /// <summary>Appends a configuration entry, which takes effect immediately.</summary>
    public void Append(Configuration next)
    {
        output.Logger.Info(
            "{Server} appended a configuration change at index {Index}: {Configuration}",
            state.Name, state.Log.LastIndex + 1, next);
        if (_change is { } change)
        {
            change.Index = state.Log.LastIndex + 1;
        }

        state.Append(leadership.NewEntry(EntryKind.Configuration, ConfigurationCodec.Encode(next)));
        followers.OnConfigurationChanged();
    }

    /// <summary>Appends a configuration with the metadata that the members report, if it differs for any of them.</summary>
    public void UpdateMetadata()
    {
        var next = state.Configuration;
        foreach (var server in state.Configuration.Servers)
        {
            var reported = server.Id == state.Self ? state.Settings.Metadata : followers.Find(server.Id)?.State?.Metadata;
            if (reported is not null && !reported.Equals(server.Metadata))
            {
                next = next.With(server with { Metadata = reported });
            }
        }

        if (!ReferenceEquals(next, state.Configuration))
        {
            Append(next);
        }
    }

    /// <summary>
    /// Completes the pending change when its configuration is committed, unless its server still has to catch up.
    /// </summary>
    public void OnCommitted(long index, Configuration configuration)
    {
        if (_change is { } change && change.Index == index)
        {
            change.Index = 0;
            if (change.CatchUp is null)
            {
                Complete(new ConfigurationChanged(index, configuration));
            }
        }
    }

    /// <summary>Starts the catch-up phase of a nonvoter, which is promoted to voter when it has caught up.</summary>
    public void BeginCatchUp(MembershipRequest request, IActorRef client) => BeginCatchUp(new PendingChange(request, client));

    /// <summary>
    /// Promotes the nonvoter that is catching up, once it has nearly caught up and responds to heartbeats. If the catch-up
    /// times out, the client is told so, and <see cref="SuffrageReconciler"/> starts another.
    /// </summary>
    public void PromoteIfCaughtUp()
    {
        if (_change is not { CatchUp: { } catchUp } change || !state.Configurations.IsLatestCommitted)
        {
            return;
        }

        var now = state.Now;
        var server = change.Request.Server;
        var progress = followers.Find(server)?.Progress;
        if (change.DelayReason is null)
        {
            catchUp.RecordProgress(progress?.MatchIndex ?? 0, followers.Find(server)?.Transfer?.Progress.BytesSent ?? 0, now);
        }

        if (state.Configuration.Find(server) is not { Suffrage: Suffrage.Nonvoter })
        {
            Complete(new ConfigurationRefused($"server {server} is no longer a nonvoter"));
        }
        else if (IsCaughtUp() && (change.DelayReason = CheckPromotion(server, change)) is null)
        {
            output.Logger.Info(
                "{Server} promoted {Follower} to voter after {Rounds} catch-up rounds", state.Name, server, catchUp.Rounds);
            change.CatchUp = null;
            Append(ConfigurationRules.Promote(state.Configuration, server, progress!.Journal)!);
        }
        else if (catchUp.HasTimedOut(now))
        {
            var timeout = $"{catchUp.Timeout.TotalSeconds:0.###} s";
            var problem = (followers.FindIncompatibility(server) ?? change.DelayReason) is { } reason
                ? $"server {server} did not become eligible to vote within {timeout}: {reason}"
                : $"server {server} did not catch up within {timeout}; is it running, and can it reach the leader?";
            Complete(new DeadlineExceeded(
                RaftOutcome.Unknown, Attempts: 1,
                $"{problem} (it is promoted when it is ready, unless you demote or remove it)"));
        }

        bool IsCaughtUp() =>
            catchUp.IsCaughtUp(progress?.MatchIndex ?? 0, state.Log.LastIndex, now)
            && progress is { Journal.IsNone: false }
            && leadership.Lease.LastContact(server) is { } contact
            && now - contact <= state.Settings.LeaderLeaseTimeout;
    }

    /// <summary>
    /// Continues or rejects the pending change, depending on whether the server being added or moved responded to the probe
    /// in time.
    /// </summary>
    public void OnServerProbed(ServerProbed probed)
    {
        if (_change is not { Probe: { } probe } change || !probe.Equals(output.Sender))
        {
            return;
        }

        if (probed.HasResponded)
        {
            Resume(change);
        }
        else
        {
            var address = change.Request is AddVoter voter ? voter.Address : ((AddNonvoter)change.Request).Address;
            var server = change.Request.Server;
            output.Logger.Warning(
                "{Server} rejected a configuration change: no response at {Address} from server "
                    + "{Target}", state.Name, address, server);
            var waited = state.Settings.Membership.ResponseTimeout.TotalSeconds;
            Complete(
                new ConfigurationRefused(
                    $"no response at {address} from server {server} of group '{state.Settings.Group}' within {waited:0.###} "
                    + "s. Is it running with that id, and can the leader reach it? A server with another group's data does "
                    + "not respond either; check its log. Force the change if the server is expected to be down"));
        }
    }

    /// <summary>
    /// Resumes a removal or demotion once a majority of the remaining voters has responded to a heartbeat sent after the
    /// request, or once all earlier responses are too old to make a voter count as healthy.
    /// </summary>
    public void ResumeIfQuorumChecked()
    {
        if (_change is { QuorumCheck: { } check } change
            && (leadership.Lease.ConfirmedAt(check.Voters, state.Now) >= check.StartedAt
                || state.Now - check.StartedAt > state.Settings.LeaderLeaseTimeout))
        {
            Resume(change);
        }
    }

    /// <summary>
    /// Fails the pending change when leadership is lost. A change that has started has an unknown outcome; one that was still
    /// waiting for its server or for the remaining voters was not applied.
    /// </summary>
    public void OnLeadershipLost()
    {
        if (_change is { Probe: not null } probing)
        {
            CancelProbe(probing, new NotLeader(default, null));
        }
        else if (_change is { QuorumCheck: not null })
        {
            Complete(new NotLeader(default, null));
        }

        Complete(new LeadershipLost(Math.Max(_change?.Index ?? 0, state.Configurations.LatestIndex), leadership.Term));
    }

    /// <summary>Fails the pending change with an unknown outcome, because the node is stopping.</summary>
    public void Fail(Func<long, RaftFailure> unknownOutcome)
    {
        if (_change is { } change)
        {
            Complete(unknownOutcome(change.Index));
        }
    }

    private static string Describe(PendingChange change) => change switch
    {
        { Probe: not null } =>
            $"the leader is waiting for a response from {change.Request.Server}, which is being added or moved",
        { QuorumCheck: not null } => $"{change.Request.Server} is being removed or demoted; try again in a moment",
        { DelayReason: { } reason } =>
            $"{change.Request.Server} is being promoted to voter and has to become eligible to vote first: {reason}",
        _ => $"{change.Request.Server} is being promoted to voter and has to catch up first",
    };

    /// <summary>Cancels the pending change if a new request supersedes it.</summary>
    private void CancelIfSupersededBy(MembershipRequest request)
    {
        // An unfinished catch-up must not block the request that cancels it.
        if (request is RemoveServer or DemoteVoter && _change is { CatchUp: not null } abandoned
            && abandoned.Request.Server == request.Server && state.Configurations.IsLatestCommitted)
        {
            var verb = request is RemoveServer ? "removed" : "demoted";
            Complete(new ConfigurationRefused($"server {request.Server} was {verb} before it had caught up"));
        }

        if (request is RemoveServer && _change is { Probe: not null } probing && probing.Request.Server == request.Server)
        {
            CancelProbe(
                probing, new ConfigurationRefused($"the removal of server {request.Server} was requested before it responded"));
        }

        if (_change is { CatchUp: not null } automatic && automatic.Client.IsNobody() && state.Configurations.IsLatestCommitted)
        {
            // The leader started this promotion itself, and resumes it later.
            _change = null;
        }
    }

    /// <summary>Repeats all checks of a change that has waited for responses, and starts it if they pass.</summary>
    private void Resume(PendingChange change)
    {
        if (leadershipTransfer.IsInProgress)
        {
            Complete(leadershipTransfer.RejectionForNewRequests());
            return;
        }

        _change = null;
        Begin(change.Request, change.Client, hasWaited: true);
    }

    /// <summary>Starts a change. If necessary, it first waits for responses from its server or the remaining voters.</summary>
    private void Begin(MembershipRequest request, IActorRef client, bool hasWaited)
    {
        if ((BlockedReason ?? CheckSoloBootstrap(request)) is { } reason)
        {
            output.Tell(client, new ConfigurationRefused(reason));
            return;
        }

        var configuration = state.Configuration;
        var latestIndex = state.Configurations.LatestIndex;
        var step = ConfigurationRules.Step(configuration, latestIndex, request);
        var risk = step.Next is { } result ? CheckQuorumHealth(request, result) ?? CheckLastState(request, result) : null;
        if ((step.Refusal ?? risk) is { } refusal)
        {
            output.Tell(client, new ConfigurationRefused(refusal) { IsRedundant = step.IsRedundant });
            return;
        }

        if (step is { Next: null, Promotes: false })
        {
            output.Tell(client, new ConfigurationChanged(latestIndex, configuration));
            return;
        }

        if (!hasWaited && step.Next?.Find(request.Server) is { } target && RequiresProbe(request, target))
        {
            Probe(request, client, target);
            return;
        }

        // A voter may have lost its disk since its last response. It needs a leader to vote again, so a majority that depended on
        // it would never recover.
        if (!hasWaited && !request.Force && step.Next is { } smaller && RemovesVoter(request, smaller))
        {
            _change = new PendingChange(request, client) { QuorumCheck = new QuorumCheck(smaller.Voters, state.Now) };
            followers.SendHeartbeats();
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
        var lastRound = state.Settings.ElectionTimeout + (2 * followers.GetQuorumWriteTime());
        change.CatchUp = new CatchUp(state.Log.LastIndex, state.Now, lastRound, timeout);
        _change = change;
    }

    /// <summary>
    /// Returns a rejection reason if the request adds a second server while this server's settings would let it bootstrap a
    /// group by itself (<see cref="SingleServerBootstrap"/>); otherwise null.
    /// </summary>
    private string? CheckSoloBootstrap(MembershipRequest request) =>
        request is AddVoter or AddNonvoter
        && !state.Configuration.Contains(request.Server)
        && state.Configuration.Servers is [var only] && only.Id == state.Self
        && SingleServerBootstrap.FindCause(state.Settings) is { } setting
            ? $"{setting}: if it lost its disk, it would bootstrap a second group by itself. List the future servers too, or "
                + "leave the list empty, and restart it; it keeps its data"
            : null;

    /// <summary>
    /// Returns a rejection reason if the change would leave no healthy majority, or null if the change is safe or forced.
    /// </summary>
    private string? CheckQuorumHealth(MembershipRequest request, Configuration next) =>
        request.Force ? null : QuorumHealth.GetRejectionReason(state.Configuration, next, CanStoreEntries);

    /// <summary>Returns a rejection reason if the change would take away the voter from which the others are repaired.</summary>
    private string? CheckLastState(MembershipRequest request, Configuration next) =>
        request.Force || !RemovesVoter(request, next) ? null : policy.CheckRemoval(request.Server, next);

    private bool RemovesVoter(MembershipRequest request, Configuration next) =>
        state.Configuration.IsVoter(request.Server) && !next.IsVoter(request.Server);

    private bool CanStoreEntries(ServerId voter) => IsHealthy(voter) && policy.CanCatchUp(voter);

    /// <summary>
    /// Returns whether a voter responds to heartbeats with the journal recorded in the configuration. The leader always
    /// counts as responsive.
    /// </summary>
    private bool IsHealthy(ServerId voter) =>
        voter == state.Self
            ? state.Configuration.MatchesJournal(state.Self, state.Identity.Journal)
            : followers.Find(voter) is { } follower
                && state.Configuration.MatchesJournal(voter, follower.KnownJournal)
                && leadership.Lease.HasRecentContact(
                    voter, hasAcknowledged: followers.MatchIndexOf(follower) > 0, state.Now, state.Settings.LeaderLeaseTimeout);

    /// <summary>
    /// Returns whether the server must respond to a probe before its address enters the configuration. The leader does not
    /// probe itself.
    /// </summary>
    private bool RequiresProbe(MembershipRequest request, Server target) =>
        !request.Force && target.Id != state.Self && state.Configuration.Find(target.Id)?.Address != target.Address;

    /// <summary>Probes whether the server is reachable. No other change starts in the meantime.</summary>
    private void Probe(MembershipRequest request, IActorRef client, Server server)
    {
        var link = followers.LinkTo(server);
        var settings = state.Settings;
        var interval = settings.HeartbeatInterval;
        var timeout = settings.Membership.ResponseTimeout;
        var probe = Props.Create(() => new ProbeActor(link, interval, timeout));
        _change = new PendingChange(request, client)
        {
            Probe = output.Spawn(probe.On(settings.Dispatcher), $"probe-{followers.NewName(server.Id)}"),
        };
    }

    private void CancelProbe(PendingChange change, IRaftReply response)
    {
        output.Stop(change.Probe!);
        Complete(response);
    }

    /// <summary>
    /// Returns the reason why a server that has caught up cannot be promoted yet, or null if it can. Promotion must not bind
    /// a vote to a lost journal, create a majority that cannot apply what it commits, or force the leader to reject commands
    /// that the group uses.
    /// </summary>
    private string? CheckPromotion(ServerId server, PendingChange change)
    {
        if (followers.Find(server) is not { } follower || !(follower.AcknowledgedSentAt >= (change.CaughtUpSince ??= state.Now)))
        {
            return "it has not responded to a heartbeat since it caught up";
        }

        if (follower.Journal != follower.Progress?.Journal)
        {
            return "it responds with a different journal than the one that caught up";
        }

        return policy.CheckPromotion(follower, change);
    }

    private void Complete(IRaftReply response)
    {
        if (_change is { } change)
        {
            output.Tell(change.Client, response);
        }

        _change = null;
    }
}
