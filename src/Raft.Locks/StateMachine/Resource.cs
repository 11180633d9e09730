namespace Raft.Locks.StateMachine;

/// <summary>The replicated state of a held lock, semaphore or election.</summary>
/// <param name="Permits">The maximum number of concurrent holders.</param>
/// <param name="Holders">The holders, ordered by fencing token.</param>
/// <param name="Waiters">The queued claims in FIFO order. While a permit is free, all of them are absent.</param>
internal sealed record Resource(int Permits, ImmutableArray<Holder> Holders, ImmutableArray<LockClaim> Waiters)
{
    /// <summary>The waiters that keep their place, but are passed over, because no request awaits their grant.</summary>
    public ImmutableHashSet<LockClaim> Absent { get; init; } = [];

    public bool IsFree => Holders.IsEmpty && Waiters.IsEmpty;

    public bool HasFreePermit => Holders.Length < Permits;

    public static Resource Free(int permits) => new(permits, [], []);

    public Holder? HeldBy(LockClaim claim) => Holders.FirstOrDefault(holder => holder.Claim == claim);

    public bool IsWantedBy(string owner) =>
        Holders.Any(holder => holder.Claim.Owner == owner) || Waiters.Any(claim => claim.Owner == owner);

    /// <summary>Grants a free permit to a new claim, or to an absent one that has returned.</summary>
    public Resource Grant(LockClaim claim, long token) =>
        new(Permits, Holders.Add(new Holder(claim, token)), Waiters.Remove(claim)) { Absent = Absent.Remove(claim) };

    public Resource WithPresence(LockClaim waiter, bool isPresent) =>
        this with { Absent = isPresent ? Absent.Remove(waiter) : Absent.Add(waiter) };

    /// <summary>Replaces a holder's fencing token with a new one.</summary>
    public Resource GrantAgain(LockClaim claim, long token) => this with
    {
        Holders = [.. Holders.RemoveAll(holder => holder.Claim == claim), HeldBy(claim)! with { Token = token }],
    };

    public Resource Enqueue(LockClaim claim) => this with { Waiters = Waiters.Add(claim) };

    /// <summary>
    /// Removes a holder without promoting a waiter, so that another claim can be granted ahead of the queue.
    /// </summary>
    public Resource Vacate(LockClaim ended) => this with { Holders = Holders.RemoveAll(holder => holder.Claim == ended) };

    public Resource Proclaim(long token, string value) => this with
    {
        Holders = [.. Holders.Select(holder => holder.Token == token ? holder with { Value = value } : holder)],
    };

    /// <summary>Removes the matching claims, and grants the freed permits to the next waiters that are present.</summary>
    /// <param name="shouldRemove">Selects the claims to remove.</param>
    /// <param name="nextToken">Returns a new fencing token for each grant.</param>
    public Resource Without(Predicate<LockClaim> shouldRemove, Func<long> nextToken)
    {
        var holders = Holders.RemoveAll(holder => shouldRemove(holder.Claim)).ToBuilder();
        var waiters = Waiters.RemoveAll(shouldRemove);
        var present = Absent.IsEmpty ? waiters : waiters.RemoveAll(Absent.Contains);
        var next = Math.Min(Permits - holders.Count, present.Length);
        for (var position = 0; position < next; position++)
        {
            holders.Add(new Holder(present[position], nextToken()));
        }

        var remaining = Absent.IsEmpty ? waiters.RemoveRange(0, next) : waiters.RemoveRange(present[..next]);
        return new(Permits, holders.ToImmutable(), remaining) { Absent = Absent.Except(Absent.Where(shouldRemove.Invoke)) };
    }
}
