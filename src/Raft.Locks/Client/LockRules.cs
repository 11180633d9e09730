using System.Diagnostics;
using Raft.Locks.Messages;
using static Raft.Locks.Client.LockEvent;

namespace Raft.Locks.Client;

/// <summary>
/// The rules of a lock client (docs/internals/threading.md, The lock client): one owner with its renewals, and the claims. Each
/// request to the group and each timer ends as another event. Not thread-safe.
/// </summary>
/// <param name="group">The lock group.</param>
/// <param name="settings">The client's settings.</param>
/// <param name="environment">The clock and the names.</param>
/// <param name="post">Queues an event for <see cref="Handle"/>, from any thread.</param>
internal sealed class LockRules(
    ICoordinationGroup group, CoordinationSettings settings, LockEnvironment environment, Action<LockEvent> post)
{
    /// <summary>How long a process that stops waits for a release. It outlasts an election.</summary>
    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(3);

    // The claims that are sent or queued, by their tickets.
    private readonly SortedDictionary<long, Claim> _claims = [];
    private readonly List<Claim> _unowned = [];

    // For each resource, the releases and the claims that they block, in the order of their arrival.
    private readonly Dictionary<string, Queue<Claim>> _releases = [];

    // For each resource that is being read, the claims for the next read.
    private readonly Dictionary<string, List<Claim>> _unread = [];
    private Ownership? _owner;

    // The registration or renewal that awaits its response or its time.
    private CoordinationCommand? _ownerCommand;
    private bool _isEnteringAgain;
    private GrantPoll? _poll;
    private long _lastTicket;
    private Func<Exception>? _refusal;
    private bool _hasStopTimedOut;

    public void Handle(LockEvent happened)
    {
        // A process that was paused gets its events in any order.
        if (_owner is { IsValid: false })
        {
            OnOwnerLost();
        }

        switch (happened)
        {
            case Requested(var claim, _, _) when _refusal is not null:
                claim.Caller!.TrySetException(_refusal());
                break;
            case Requested(var claim, var wait, var span):
                Begin(claim, wait, span);
                break;
            case WaitEnded({ State: ClaimState.Queued } claim):
                Finish(claim, failure: null);
                break;
            case WaitEnded({ State: ClaimState.Unowned or ClaimState.Sent, Failure: { } failure } claim):
                Finish(claim, failure);
                break;
            case WaitEnded(var claim):
                claim.IsWaiting = false;
                break;
            case GivenUp(var claim, var released, var span):
                claim.Span = span;
                End(claim, released);
                break;
            case Responded(var command, { } claim, _, _) when !ReferenceEquals(command, claim.Command):
                break;
            case Responded(Acquire, { } claim, _, var result):
                OnAcquired(claim, result);
                break;
            case Responded(_, { } claim, _, var result):
                OnReleased(claim, result as Exception);
                break;
            case Responded(var command, null, _, _) when !ReferenceEquals(command, _ownerCommand):
                break;
            case Responded(Enter enter, _, var sentAt, var result):
                OnEntered(enter, sentAt, result);
                break;
            case Responded(KeepAlive renewal, _, var sentAt, KeptAlive):
                _owner!.Renew(sentAt);
                Retry(renewal, null, settings.EffectiveRenewalInterval - environment.Time.GetElapsedTime(sentAt));

                // A server may lose a grant's notification without a sign.
                InspectAll();
                break;
            case Responded(KeepAlive renewal, _, _, Exception):
                Retry(renewal, null, settings.EffectiveRenewalInterval / 5);
                break;
            case Responded(KeepAlive, _, _, _):
                OnOwnerLost();
                break;
            case RetryDue(var command, var claim) when ReferenceEquals(command, claim is null ? _ownerCommand : claim.Command):
                Send(command, claim);
                break;
            case Inspected(var name, var claims, var poll, ResourceInfo resource):
                OnInspected(claims, poll, resource);
                InspectResource(name);
                break;
            case Inspected(var name, var claims, _, _):
                _unread[name].AddRange(claims);
                Schedule(settings.PollInterval, new InspectionDue(name));
                break;
            case InspectionDue(var name):
                InspectResource(name);
                break;
            case Polled(var poll, ChangesRead read) when poll == _poll:
                poll.After = read.Next - 1;
                read.Changes.Select(LockChanges.ReadGrant).ToList().ForEach(grant => Grant(grant.Ticket, grant.Token));
                Poll(poll);
                break;
            case Polled(var poll, var failure) when poll == _poll:
                // After any other failure the server lacks these changes, so the polls begin anew with a read of each lock.
                _poll = failure is RaftRequestException { Failure: DeadlineExceeded or Overloaded } ? poll : null;
                Schedule(settings.PollInterval, new PollDue(poll));
                break;
            case PollDue(var poll) when poll == _poll:
                Poll(poll);
                break;
            case PollDue:
                InspectAll();
                break;
            case Stopping(var refusal):
                OnStopping(refusal);
                break;
            case Stop(var isLeaving, var stopped):
                OnStop(isLeaving, stopped);
                break;
            case HoldersStopped({ } leave, var stopped):
                Release(new Claim(string.Empty), leave, stopped);
                break;
            case HoldersStopped(null, var stopped):
                stopped.TrySetResult();
                break;
            case StopTimedOut(var released):
                _hasStopTimedOut |= released.TrySetResult();
                break;
        }
    }

    private static bool IsTransient(Exception failure) => failure is RaftRequestException { IsPermanent: false };

    private void Begin(Claim claim, TimeSpan wait, Activity? span)
    {
        (claim.AskedAt, claim.IsWaiting, claim.Span) = (environment.Time.GetTimestamp(), wait > TimeSpan.Zero, span);
        claim.WaitTimer = claim.IsWaiting && wait.TotalDays < 3650 ? Schedule(wait, new WaitEnded(claim)) : null;
        if (!claim.IsWaiting && _releases.TryGetValue(claim.Name, out var releases))
        {
            claim.State = ClaimState.Blocked;
            releases.Enqueue(claim);
        }
        else
        {
            Claim(claim);
        }
    }

    /// <summary>Sends a claim under a new ticket, as soon as there is an owner.</summary>
    private void Claim(Claim claim)
    {
        _claims.Remove(claim.Ticket);
        (claim.Owner, claim.Command) = (_owner, null);
        if (_owner is not null)
        {
            (claim.State, claim.Ticket, claim.CoveredBy, claim.Failure) = (ClaimState.Sent, ++_lastTicket, _poll, null);
            _claims.Add(claim.Ticket, claim);
            Send(new Acquire(claim.Name, _owner.Name, claim.Ticket, claim.IsWaiting, claim.Permits, _owner.Incarnation), claim);
            return;
        }

        claim.State = ClaimState.Unowned;
        _unowned.Add(claim);
        if (_ownerCommand is null)
        {
            _isEnteringAgain = false;
            Send(new Enter(environment.NewName(), (long)settings.TimeToLive.TotalMilliseconds, settings.Address), null);
        }
    }

    private void OnAcquired(Claim claim, object result)
    {
        claim.Failure = result as Exception;
        switch (result)
        {
            case Granted granted:
                Grant(claim.Ticket, granted.Token);
                break;
            case Waiting when claim.IsWaiting:
                claim.State = ClaimState.Queued;
                Cover(claim);
                break;
            case Waiting:
                Finish(claim, failure: null);
                break;
            case Held or Refused:
                _claims.Remove(claim.Ticket);
                claim.State = ClaimState.Ended;
                Finish(claim, result is Refused refused ? CoordinationException.From(refused) : null);
                break;
            case Outdated:
                // A claim with a higher ticket has overtaken it.
                Claim(claim);
                break;
            case Expired:
                OnOwnerLost();
                break;
            case Exception failure when claim.IsWaiting && IsTransient(failure):
                // A caller that waits for the resource also waits out an outage, and keeps its place if the owner survives it.
                Retry(claim.Command!, claim, settings.PollInterval);
                break;
            default:
                Finish(claim, claim.Failure ?? CoordinationException.From((CoordinationResult)result));
                break;
        }
    }

    private void Grant(long ticket, long token)
    {
        if (!_claims.TryGetValue(ticket, out var claim))
        {
            return;
        }

        var held = new HeldResource(claim, token, post);
        if (!claim.Owner!.TryAdd(held))
        {
            // The owner has expired since this event began. Its alarm follows, and then the claim begins again.
            return;
        }

        _claims.Remove(claim.Ticket);
        (claim.State, claim.Command) = (ClaimState.Held, null);
        claim.WaitTimer?.Dispose();
        if (!claim.Caller!.TrySetResult(held))
        {
            End(claim, released: null);
        }
    }

    /// <summary>Responds without a permit: with null, or with a failure.</summary>
    private void Finish(Claim claim, Exception? failure)
    {
        End(claim, released: null);
        _ = failure is null ? claim.Caller!.TrySetResult(null) : claim.Caller!.TrySetException(failure);
    }

    /// <summary>Ends a claim, and releases whatever the group may have of it.</summary>
    private void End(Claim claim, TaskCompletionSource? released)
    {
        claim.WaitTimer?.Dispose();
        if (claim.State is ClaimState.Sent or ClaimState.Queued or ClaimState.Held)
        {
            _claims.Remove(claim.Ticket);
            claim.Owner!.Remove(claim.Ticket);
            Release(claim, new Release(claim.Name, claim.Owner.Name, claim.Ticket), released);
        }
        else if (claim.State != ClaimState.Releasing)
        {
            claim.State = ClaimState.Ended;
        }
    }

    /// <summary>
    /// Sends a release until it is acknowledged. That is needed even after the owner has expired here, because an outage does not
    /// count for the group, which would grant the claim to nobody.
    /// </summary>
    private void Release(Claim claim, CoordinationCommand command, TaskCompletionSource? released)
    {
        (claim.State, claim.Released) = (ClaimState.Releasing, released);
        _releases.TryAdd(claim.Name, []);
        _releases[claim.Name].Enqueue(claim);
        Send(command, claim);
        LimitWait(claim);
    }

    private void OnReleased(Claim claim, Exception? failure)
    {
        var releases = _releases[claim.Name];
        _hasStopTimedOut &= failure is not null;
        if (failure is not null)
        {
            releases.Where(static other => other.State == ClaimState.Blocked).ToList().ForEach(other => Finish(other, failure));
            if (IsTransient(failure) || claim.Owner is { IsValid: true })
            {
                Retry(claim.Command!, claim, settings.PollInterval);
                return;
            }
        }

        claim.State = ClaimState.Ended;
        while (releases.TryPeek(out var first) && first.State != ClaimState.Releasing)
        {
            if (releases.Dequeue().State == ClaimState.Blocked)
            {
                Claim(first);
            }
        }

        if (releases.Count == 0)
        {
            _releases.Remove(claim.Name);
        }

        claim.Released?.TrySetResult();
    }

    /// <summary>Ends the wait for a release once its lock is lost anyway, and soon if the process stops.</summary>
    private void LimitWait(Claim claim)
    {
        if (claim.Owner is { IsValid: false } || _hasStopTimedOut)
        {
            claim.Released?.TrySetResult();
        }
        else if (_refusal is not null && claim.Released is { } released)
        {
            Schedule(StopTimeout, new StopTimedOut(released));
        }
    }

    private void OnEntered(Enter enter, long sentAt, object result)
    {
        var elapsed = environment.Time.GetElapsedTime(sentAt);
        if (result is Entered && elapsed > settings.EffectiveRenewalInterval && !_isEnteringAgain)
        {
            // The response was slow, as during an election, so little of the owner's time is certain. Entering again renews it.
            _isEnteringAgain = true;
            Send(enter, null);
            return;
        }

        List<Claim> claims = [.. _unowned.Where(static claim => claim.State == ClaimState.Unowned)];
        _unowned.Clear();
        if (result is Entered entered)
        {
            _owner = new Ownership(enter.Owner, entered.Incarnation, sentAt, settings.SafeHoldTime, environment);
            _owner.EndInTime(() => post(new OwnerExpired()));
            Retry(new KeepAlive(enter.Owner, entered.Incarnation), null, settings.EffectiveRenewalInterval - elapsed);
            claims.ForEach(Claim);
            return;
        }

        var failure = result as Exception ?? CoordinationException.From((CoordinationResult)result);
        foreach (var claim in claims)
        {
            // A claim that is younger than this attempt has not had its timeout yet.
            claim.Failure = failure;
            if (!IsTransient(failure) || (!claim.IsWaiting && claim.AskedAt <= sentAt))
            {
                Finish(claim, failure);
            }
        }

        _unowned.AddRange(claims.Where(static claim => claim.State == ClaimState.Unowned));
        (_ownerCommand, _isEnteringAgain) = (null, false);
        if (_unowned.Count > 0)
        {
            Retry(enter, null, settings.PollInterval);
        }
    }

    /// <summary>Tells the holders, and moves the other claims to a new owner, at the end of their queues.</summary>
    private void OnOwnerLost()
    {
        var lost = _owner!;
        (_owner, _ownerCommand, _poll) = (null, null, null);
        lost.End(static () => { });
        _releases.Values.SelectMany(static releases => releases).ToList().ForEach(LimitWait);
        foreach (var claim in _claims.Values.ToList())
        {
            if (claim.HasLostOwner && !claim.IsWaiting)
            {
                var reason = $"the lock group took longer to respond than the time to live of {settings.TimeToLive}";
                Finish(claim, new RaftRequestException(new DeadlineExceeded(RaftOutcome.NotDone, 2, reason)));
                continue;
            }

            claim.HasLostOwner = !claim.IsWaiting;
            lost.Remove(claim.Ticket);
            Release(new Claim(claim.Name) { Owner = lost }, new Release(claim.Name, lost.Name, claim.Ticket), released: null);
            Claim(claim);
        }
    }

    private void InspectAll()
    {
        foreach (var claim in _claims.Values)
        {
            claim.CoveredBy = null;
            Cover(claim);
        }
    }

    /// <summary>Reads a queued claim's resource unless the running poll will see its grant. Claims share a read.</summary>
    private void Cover(Claim claim)
    {
        if (claim.State != ClaimState.Queued || (_poll is not null && claim.CoveredBy == _poll))
        {
            return;
        }

        if (_unread.TryAdd(claim.Name, []))
        {
            post(new InspectionDue(claim.Name));
        }

        _unread[claim.Name].Add(claim);
    }

    private void InspectResource(string name)
    {
        List<Claim> claims = [.. _unread[name].Distinct().Where(static claim => claim.State == ClaimState.Queued)];
        if (claims is [])
        {
            _unread.Remove(name);
            return;
        }

        _unread[name] = [];
        var poll = _poll;
        var query = new Inspect(name) { HeldBy = _owner!.Name };
        Request(() => group.InspectAsync(query, default), result => new Inspected(name, claims, poll, result));
    }

    private void OnInspected(List<Claim> claims, GrantPoll? poll, ResourceInfo resource)
    {
        if (_poll is null && _owner is not null)
        {
            poll = _poll = new GrantPoll(_owner.Name, resource.Revision);
            Poll(poll);
        }

        foreach (var (holder, token, _) in resource.Holders.Where(holder => holder.Claim.Owner == _owner?.Name))
        {
            Grant(holder.Ticket, token);
        }

        foreach (var claim in claims.Where(static claim => claim.State == ClaimState.Queued))
        {
            claim.CoveredBy = poll;
            Cover(claim);
        }
    }

    /// <summary>Polls while any claim may be granted, so that a client without waiters costs the group nothing.</summary>
    private void Poll(GrantPoll poll)
    {
        _poll = _claims.Count > 0 ? poll : null;
        if (_poll is not null)
        {
            var key = LockChanges.KeyOfGrants(poll.Owner);
            Request(() => group.PollAsync(key, poll.After, default), result => new Polled(poll, result));
        }
    }

    private void OnStopping(Func<Exception> refusal)
    {
        _refusal = refusal;
        List<Claim> claims = [.. _claims.Values, .. _unowned, .. _releases.Values.SelectMany(static releases => releases)];
        claims.FindAll(static claim => claim.State == ClaimState.Releasing).ForEach(LimitWait);
        claims.FindAll(static claim => claim.State < ClaimState.Held).ForEach(claim => Finish(claim, refusal()));
    }

    private void OnStop(bool isLeaving, TaskCompletionSource stopped)
    {
        OnStopping(static () => new ObjectDisposedException(nameof(CoordinationClient)));
        var owner = _owner;
        (_owner, _ownerCommand, _poll) = (null, null, null);
        if (owner is null)
        {
            stopped.TrySetResult();
            return;
        }

        owner.End(() => post(new HoldersStopped(isLeaving ? new Leave(owner.Name, owner.Incarnation) : null, stopped)));
    }

    private void Retry(CoordinationCommand command, Claim? claim, TimeSpan delay)
    {
        _ownerCommand = claim is null ? command : _ownerCommand;
        Schedule(delay, new RetryDue(command, claim));
    }

    /// <summary>Sends the command of a claim, or else of the owner.</summary>
    private void Send(CoordinationCommand command, Claim? claim)
    {
        _ownerCommand = claim is null ? command : _ownerCommand;
        claim?.Command = command;
        var timeout = command is KeepAlive ? _owner!.Remaining : settings.RequestTimeout;
        var sentAt = environment.Time.GetTimestamp();
        Request(
            () => group.ApplyAsync(command, timeout, default), result => new Responded(command, claim, sentAt, result), claim);
    }

    private IDisposable Schedule(TimeSpan delay, LockEvent due) => environment.After(delay, () => post(due));

    private void Request<T>(Func<Task<T>> send, Func<object, LockEvent> toEvent, Claim? cause = null)
        where T : notnull
    {
        _ = SendAsync();

        async Task SendAsync()
        {
            Activity.Current = cause?.Span is { IsStopped: false } span ? span : null;
            object result;
            try
            {
                result = await send().ConfigureAwait(false);
            }
            catch (Exception failure)
            {
                result = failure;
            }

            post(toEvent(result));
        }
    }
}
