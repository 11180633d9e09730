namespace Raft.Locks.StateMachine;

/// <summary>The replicated state of a held lock, semaphore or election.</summary>
/// <param name="Permits">The maximum number of concurrent holders.</param>
/// <param name="Holders">The holders, ordered by fencing token.</param>
/// <param name="Waiters">The queued claims in FIFO order. It is empty while a permit is free.</param>
internal sealed record Resource(int Permits, ImmutableArray<Holder> Holders, ImmutableArray<LockClaim> Waiters)
{
    public bool IsFree => Holders.IsEmpty;

    public bool HasFreePermit => Holders.Length < Permits;

    public static Resource Free(int permits) => new(permits, [], []);

    public Holder? HeldBy(LockClaim claim) => Holders.FirstOrDefault(holder => holder.Claim == claim);

    public bool IsWantedBy(string owner) =>
        Holders.Any(holder => holder.Claim.Owner == owner) || Waiters.Any(claim => claim.Owner == owner);

    public Resource Grant(LockClaim claim, long token) => this with { Holders = Holders.Add(new Holder(claim, token)) };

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

    /// <summary>Removes the matching claims, and grants the freed permits to the next waiters.</summary>
    /// <param name="shouldRemove">Selects the claims to remove.</param>
    /// <param name="nextToken">Returns a new fencing token for each grant.</param>
    public Resource Without(Predicate<LockClaim> shouldRemove, Func<long> nextToken)
    {
        var holders = Holders.RemoveAll(holder => shouldRemove(holder.Claim)).ToBuilder();
        var waiters = Waiters.RemoveAll(shouldRemove);
        var next = Math.Min(Permits - holders.Count, waiters.Length);
        for (var position = 0; position < next; position++)
        {
            holders.Add(new Holder(waiters[position], nextToken()));
        }

        return this with { Holders = holders.ToImmutable(), Waiters = waiters.RemoveRange(0, next) };
    }
}
