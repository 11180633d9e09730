using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Simulation.Registers;

namespace Raft.Simulation.Invariants;

/// <summary>
/// The invariants of locks. At any moment of real time, a lock has no more holders than permits. Fencing tokens only
/// increase, waiters are served in FIFO order, and an owner that has left is granted nothing. A waiter without a request is
/// passed over. An owner loses a lock or its queue position only by releasing it, by expiring, or to a later incarnation of its
/// own process.
/// </summary>
internal sealed class LockRules(Action<string> report)
{
    private readonly Dictionary<string, List<Holding>> _holdings = [];
    private readonly Dictionary<string, Tenure> _owners = [];

    // The index and address at which each owner first registered. Entries are never removed, because a delayed message may
    // register a dead owner again.
    private readonly Dictionary<string, Origin> _origins = [];

    // The owners that have sent Leave, which gives up all their locks and queue positions.
    private readonly HashSet<string> _departedOwners = [];

    // The claims without a ticket whose last command has said that no request awaits them. Their owners have one lock each.
    private readonly HashSet<LockClaim> _absent = [];
    private long _checkedUpTo;
    private long _lastToken;

    /// <summary>
    /// Checks mutual exclusion when a process acquires a lock. The previous holder must already consider the lock lost, by
    /// its own clock. A holder never regains a lost lock, so checking at acquisition is sufficient.
    /// </summary>
    public void CheckAcquired(AcquiredLock held, string process, Func<bool> isRunning)
    {
        if (!held.IsHeld())
        {
            // The grant had already expired when it arrived, so the process does not consider itself a holder.
            return;
        }

        var others = _holdings.GetValueOrDefault(held.Name, []).FindAll(static other => other.IsRunning() && other.Held.IsHeld());
        if (others.Count >= LockTable.PermitsOf(held.Name))
        {
            report(
                $"too many hold '{held.Name}': {process} gets it with token {held.Token} while "
                + string.Join(" and ", others.Select(static other => $"{other.Process} holds it with token {other.Held.Token}")));
        }

        _holdings[held.Name] = [.. others, new Holding(held, process, isRunning)];
    }

    /// <summary>
    /// Raises the lower bound on fencing tokens after a backup is imported. The backup may come from a lost group that kept
    /// issuing one token per millisecond until now.
    /// </summary>
    public void OnImported(long timestamp) => _lastToken = Math.Max(_lastToken, timestamp);

    /// <summary>
    /// Checks the effect of a command. All servers apply it identically, so only the first application is checked.
    /// </summary>
    public void CheckApplied(
        in Command command, CoordinationCommand request, IReadOnlyList<ResourceInfo> before, IReadOnlyList<ResourceInfo> after)
    {
        if (command.Index <= _checkedUpTo)
        {
            return;
        }

        _checkedUpTo = command.Index;
        var description = $"entry {command.Index} ({request})";

        // A command first ends the owners that have expired, whose locks pass over the waiter that returns with it.
        var returning = request is Acquire { Ticket: 0 } again && !IsPresent(new(again.Owner, 0)) ? again.Owner : null;
        TrackPresence(request, command.Level);
        for (var position = 0; position < before.Count; position++)
        {
            CheckOrder(description, LockTable.Names[position], request, returning, before[position], after[position]);
            if (request is Leave leave && after[position].Waiting.Any(claim => claim.Owner == leave.Owner))
            {
                report($"{description} left its owner waiting for '{LockTable.Names[position]}'");
            }

            if (after[position].Waiting.FirstOrDefault(IsPresent) is { } present
                && after[position].Holders.Count < LockTable.PermitsOf(LockTable.Names[position]))
            {
                report($"{description} left {present} waiting for '{LockTable.Names[position]}', which is free");
            }

            if (request is Release { Ticket: 0, Token: 0, Owner: var owner } && IsAlive(owner, command.LogTime)
                && _owners[owner].Grants > 1
                && before[position].Holders.Except(after[position].Holders).Any(holder => holder.Claim.Owner == owner))
            {
                report($"{description} released a lock, but it may be a delayed release of an earlier grant");
            }

            foreach (var ended in ClaimsOf(before[position]).Except(ClaimsOf(after[position])))
            {
                if (!MayEnd(ended, LockTable.Names[position], before[position], request, command.LogTime))
                {
                    report(
                        $"{description} revoked '{LockTable.Names[position]}' from {ended}, "
                            + "which has neither expired nor released it");
                }
            }
        }

        if (request is Acquire { EnterFor: { } timeToLive } entering && command.Level >= GroupLevel.EnteringAcquire)
        {
            // It first registers its owner, even one that has left.
            TrackOwners(new Enter(entering.Owner, timeToLive), command);
            _departedOwners.Remove(entering.Owner);
        }

        foreach (var granted in after.SelectMany(static resource => resource.Holders)
            .Except(before.SelectMany(static resource => resource.Holders)).OrderBy(static holder => holder.Token))
        {
            if (granted.Token <= _lastToken)
            {
                report($"{description} granted {granted.Claim} token {granted.Token}, but token {_lastToken} was issued earlier");
            }

            if (_departedOwners.Contains(granted.Claim.Owner))
            {
                report($"{description} granted {granted.Claim} token {granted.Token}, but that owner has left");
            }

            _lastToken = granted.Token;

            // Count only grants made by the owner's own Acquire. A waiter that is granted the lock by another command finds
            // out only by sending Acquire again.
            if (request is Acquire acquire
                && acquire.Owner == granted.Claim.Owner
                && _owners.TryGetValue(acquire.Owner, out var tenure))
            {
                _owners[acquire.Owner] = tenure with { Grants = tenure.Grants + 1 };
            }
        }

        TrackOwners(request, command);
    }

    private static IEnumerable<LockClaim> ClaimsOf(ResourceInfo resource) =>
        resource.Holders.Select(static holder => holder.Claim).Concat(resource.Waiting);

    private void CheckOrder(
        string description, string name, CoordinationCommand request, string? returning, ResourceInfo before, ResourceInfo after)
    {
        if (ClaimsOf(before).Except(ClaimsOf(after)).Any(
            claim => request is Acquire acquire && Supersedes(acquire.Owner, claim.Owner)))
        {
            // A client that takes over the lock or queue position of its process's earlier incarnation does not have to
            // queue.
            return;
        }

        foreach (var granted in after.Holders.ExceptBy(
            before.Holders.Select(static holder => holder.Claim), static holder => holder.Claim))
        {
            if (!IsPresent(granted.Claim) && (request as Acquire)?.Owner != granted.Claim.Owner)
            {
                report($"{description} granted '{name}' to {granted.Claim}, which no request awaits");
            }

            var ahead = before.Waiting.TakeWhile(claim => claim != granted.Claim)
                .Where(claim => IsPresent(claim) && claim.Owner != returning);
            if (ahead.FirstOrDefault(after.Waiting.Contains) is { } overtaken)
            {
                report(
                    $"{description} granted '{name}' to {granted.Claim}, but {overtaken} was queued first and is still waiting");
            }
        }
    }

    private bool IsPresent(LockClaim claim) => !_absent.Contains(claim);

    private void TrackPresence(CoordinationCommand request, int level) => _ = (request, level) switch
    {
        (_, < GroupLevel.AbsentWaiters) => false,
        (Acquire { Ticket: 0, Departs: true } acquire, _) => _absent.Add(new(acquire.Owner, 0)),
        (Acquire { Ticket: 0 } acquire, _) => _absent.Remove(new(acquire.Owner, 0)),
        (Release { KeepsPlace: true } release, _) => _absent.Add(new(release.Owner, 0)),
        _ => false,
    };

    private bool MayEnd(LockClaim claim, string name, ResourceInfo before, CoordinationCommand request, long now) =>
        request switch
        {
            _ when !IsAlive(claim.Owner, now) => true,
            Release release => release.Name == name && release.Owner == claim.Owner && release.Ticket == claim.Ticket
                && (release.Token == 0 || before.Holders.Any(holder => holder.Claim == claim && holder.Token == release.Token)),
            Leave leave => leave.Owner == claim.Owner,
            Acquire acquire => acquire.Name == name && Supersedes(acquire.Owner, claim.Owner),
            _ => false,
        };

    private bool Supersedes(string owner, string other) =>
        _origins.TryGetValue(owner, out var later) && _origins.TryGetValue(other, out var earlier)
            && later.Address is not null && later.Address == earlier.Address && later.Index > earlier.Index;

    private bool IsAlive(string owner, long now) =>
        _owners.TryGetValue(owner, out var tenure) && now - tenure.RenewedAt < tenure.TimeToLive;

    /// <summary>Tracks which owners are alive.</summary>
    private void TrackOwners(CoordinationCommand request, in Command command)
    {
        var now = command.LogTime;
        if (request is Enter first)
        {
            _origins.TryAdd(first.Owner, new Origin(command.Index, first.Address));
        }

        if (request is Enter enter && !IsAlive(enter.Owner, now))
        {
            _owners[enter.Owner] = new Tenure(now, enter.TimeToLive);
        }
        else if (request is Leave leave)
        {
            _owners.Remove(leave.Owner);
            _departedOwners.Add(leave.Owner);
        }
        else if ((request is KeepAlive { Token: 0 } keep ? keep.Owner : (request as Enter)?.Owner) is { } renewed
            && IsAlive(renewed, now))
        {
            _owners[renewed] = _owners[renewed] with { RenewedAt = now };
        }
    }

    private readonly record struct Tenure(long RenewedAt, long TimeToLive, int Grants = 0);

    private readonly record struct Origin(long Index, string? Address);

    private sealed record Holding(AcquiredLock Held, string Process, Func<bool> IsRunning);
}
