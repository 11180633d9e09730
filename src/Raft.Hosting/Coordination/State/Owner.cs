namespace Raft.Coordination.State;

/// <summary>An owner that lives.</summary>
/// <param name="ExpiresAt">When its life ends, in log time.</param>
/// <param name="TimeToLive">By how much a renewal extends it.</param>
/// <param name="BegunAt">The log index at which its life began.</param>
/// <param name="Address">Where it is; null if it has not said.</param>
/// <param name="LastTicket">The highest ticket that it has used.</param>
/// <param name="Resources">The names of what it holds or waits for, in ordinal order.</param>
/// <param name="Tokens">How many tokens it was given for a claim without a ticket.</param>
/// <param name="RememberedUntil">When a late request to give something back cannot come any more; 0: there was none.</param>
internal sealed record Owner(
    long ExpiresAt,
    long TimeToLive,
    long BegunAt,
    string? Address,
    long LastTicket,
    ImmutableSortedSet<string> Resources,
    int Tokens,
    long RememberedUntil)
{
    /// <summary>How long an owner is remembered after a request, in milliseconds.</summary>
    private const long Remembered = 60_000;

    public static Owner Begin(long now, long timeToLive, long index, string? address) => new(
        now + timeToLive,
        timeToLive,
        index,
        address,
        LastTicket: 0,
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal),
        Tokens: 0,
        RememberedUntil: 0);

    /// <summary>Whether this one took another's place at its address, so that the other is dead.</summary>
    public bool Succeeds(Owner other) => Address is not null && Address == other.Address && BegunAt > other.BegunAt;

    /// <summary>
    /// It asks again. While it has anything, its time becomes no shorter; else it begins with the new one. Its earlier request
    /// counts as a token: a departure that meant that request may still be under way.
    /// </summary>
    public Owner Enter(long now, long timeToLive)
    {
        var owner = (RememberedUntil > 0 ? Remember(now) : this) with { Tokens = Math.Max(Tokens, 1) };
        return Resources.IsEmpty ? owner with { TimeToLive = timeToLive, ExpiresAt = now + timeToLive } : owner.Renew(now);
    }

    public Owner Renew(long now) => this with { ExpiresAt = Math.Max(ExpiresAt, now + TimeToLive) };

    /// <summary>It was given a token, and lives for at least this much longer from each renewal on.</summary>
    public Owner Take(long now, long timeToLive) => (this with
    {
        TimeToLive = Math.Max(TimeToLive, timeToLive),
        Tokens = Tokens + 1,
    }).Renew(now);

    /// <summary>It has asked for something or given it back, and a release without a token may come late.</summary>
    public Owner Remember(long now) => this with { RememberedUntil = now + Remembered };

    /// <summary>Its life is over; null: so is the time for which it is remembered.</summary>
    /// <param name="now">The time.</param>
    /// <param name="index">Where the next life begins: no claim of this one begins any more.</param>
    public Owner? End(long now, long index) => RememberedUntil <= now ? null : this with
    {
        ExpiresAt = RememberedUntil,
        BegunAt = index,
        Resources = Resources.Clear(),
    };

    /// <summary>A claim has come, or has ended: none with this ticket or a lower one begins any more.</summary>
    public Owner Use(long ticket) => this with { LastTicket = Math.Max(LastTicket, ticket) };
}
