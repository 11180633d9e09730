using Akka.Event;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.Node.Services.Health;

/// <summary>
/// Bounds the leader's backlog in time (docs/reference/clients.md, Load shedding). An admitted command is applied even if its
/// caller has left, so a backlog that outlasts the callers' timeouts would make every later command time out too.
/// </summary>
internal sealed class LoadShedder(NodeState state, NodeOutput output, BusyMarker busy, ProposalQueue proposals)
{
    // The age of a few commands says more about a passing stall than about the load.
    private const int MinCommandsForAge = 32;

    // Like RaftClientSettings.Timeout.
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    // A client keeps the rest of its commands, where they can still fail as not done. Other requests wait only this long.
    private static readonly TimeSpan MaxClientBacklog = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MinRetryAfter = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromSeconds(1);

    // Refusals with shorter gaps are one episode. It is reported once it has outlasted what a pause of the process can cause.
    private static readonly TimeSpan MaxGapInEpisode = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MinReportedEpisode = TimeSpan.FromSeconds(1);

    // The last refused command of each session. Its successor would only be logged to be rejected as out of order.
    private readonly Dictionary<long, (long Sequence, Overloaded Refusal)> _refused = [];
    private (TimeSpan Start, TimeSpan End, string Reason)? _episode;

    /// <summary>Describes why the leader has been refusing commands; null if it has not.</summary>
    public string? Problem =>
        _episode is var (start, end, reason) && end - start >= MinReportedEpisode && state.Now - end < MaxGapInEpisode
            ? reason
            : null;

    /// <summary>Returns the refusal of a client's command that cannot be served in time, or null to admit it.</summary>
    public Overloaded? GetRefusal(Proposal proposal)
    {
        if (_refused.Count > 0 && state.Now - _episode?.End > MaxGapInEpisode)
        {
            _refused.Clear();
        }

        // An idle leader admits any other command, so that an outdated measurement is always corrected.
        var refusal = TakeRefusalOfPredecessor(proposal.Session) ?? (proposals.InFlight == 0 ? null : JudgeBacklog(proposal));
        if (refusal is null)
        {
            return null;
        }

        if (proposal.Session is { } session && _refused.Count < state.Settings.Admission.MaxCommandsInFlight)
        {
            _refused[session.SessionId] = (session.Sequence, refusal);
        }

        OnShed(refusal);
        return refusal;
    }

    /// <summary>Records that a command was refused for lack of time, here or before its handler ran.</summary>
    public void OnShed(Overloaded refusal)
    {
        var now = state.Now;
        var wasReported = Problem is not null;
        _episode = (_episode is var (start, end, _) && now - end < MaxGapInEpisode ? start : now, now, refusal.Reason!);
        if (!wasReported && Problem is { } problem)
        {
            output.Logger.Warning(
                "{Server} began to shed load: {Reason} (docs/operations/troubleshooting.md, Overload)", state.Name, problem);
        }
    }

    private Overloaded? TakeRefusalOfPredecessor(CommandSession? session) =>
        session is not null && _refused.Remove(session.SessionId, out var last) && last.Sequence == session.PreviousSequence
            ? last.Refusal
            : null;

    private Overloaded? JudgeBacklog(Proposal proposal)
    {
        var now = state.Now;
        var handler = busy.HandlerTime.Read(now);
        var apply = busy.ApplyTime.Read(now);

        // A client retries, so a wrong refusal costs it a moment. For another sender it is a failure, which needs more evidence.
        var isFromClient = proposal is { Session: not null, Timeout: not null };
        var work = isFromClient ? PredictWork(handler.Recent, apply.Recent) : PredictWork(handler.Sustained, apply.Sustained);
        var limit = (proposal.Timeout ?? DefaultTimeout) * AdmittedProposal.UsableShareOfTimeout;
        if (work > limit || (isFromClient && work > MaxClientBacklog && HasUsedItsShare(proposal, work)))
        {
            var perCommand = (handler.Recent + apply.Recent).TotalMilliseconds;
            var reason = FormattableString.Invariant(
                $"commands arrive faster than the state machine runs them, at {perCommand:0.##} ms each");
            return Refuse(OverloadCause.StateMachine, reason, work) with { ServiceTime = handler.Sustained + apply.Sustained };
        }

        var commitTime = proposals.PredictCommit(now);
        if (work + commitTime > limit)
        {
            return Refuse(OverloadCause.Commit, "commands arrive faster than a majority's disks store them", commitTime);
        }

        var (since, isUncommitted) = proposals.FindOldest();
        if (proposals.InFlight >= MinCommandsForAge && now - since > limit)
        {
            return isUncommitted
                ? Refuse(OverloadCause.Commit, "earlier commands have waited too long for a majority's disks", now - since)
                : Refuse(OverloadCause.StateMachine, "earlier commands have waited too long for the state machine", now - since);
        }

        return null;
    }

    private TimeSpan PredictWork(TimeSpan handler, TimeSpan apply) =>
        new((handler.Ticks * proposals.Evaluating) + (apply.Ticks * proposals.InFlight));

    /// <summary>Divides the backlog among the senders, so that one that sends little is served beside one that floods.</summary>
    private bool HasUsedItsShare(Proposal proposal, TimeSpan work) =>
        work * proposals.CountInFlightOf(proposal.Client) / proposals.InFlight > MaxClientBacklog / proposals.Senders;

    // The retry must arrive before the backlog is gone, or the state machine would idle.
    private Overloaded Refuse(OverloadCause cause, string reason, TimeSpan backlog) =>
        new(proposals.InFlight, new TimeSpan(Math.Clamp(backlog.Ticks / 4, MinRetryAfter.Ticks, MaxRetryAfter.Ticks)))
        {
            Reason = reason,
            Cause = cause,
        };
}
