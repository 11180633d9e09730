namespace Raft.Locks.StateMachine;

/// <summary>The replicated state of a registered lock owner.</summary>
/// <param name="ExpiresAt">The time on the coordinator's clock at which the owner expires.</param>
/// <param name="TimeToLive">The milliseconds from a renewal until expiry.</param>
/// <param name="BegunAt">The revision at which this incarnation started.</param>
/// <param name="Address">The owner's address; null if it gave none.</param>
/// <param name="LastTicket">The highest ticket (claim number) that the owner has used.</param>
/// <param name="Resources">The names of the resources that it holds or waits for, in ordinal order.</param>
/// <param name="HasReceivedToken">
/// Whether a fencing token was returned for its unnumbered claim (ticket 0), as used by HTTP clients. From then on a release
/// needs the token, so that a delayed one cannot end a later hold.
/// </param>
/// <param name="RememberedUntil">
/// The time until which the record is retained because a delayed release may still arrive; 0 if none can.
/// </param>
internal sealed record Owner(
    long ExpiresAt,
    long TimeToLive,
    long BegunAt,
    string? Address,
    long LastTicket,
    ImmutableSortedSet<string> Resources,
    bool HasReceivedToken,
    long RememberedUntil)
{
    /// <summary>How long an owner's record is retained after a request, in milliseconds.</summary>
    private const long RetentionMillis = 60_000;

    /// <summary>Whether this incarnation is from an earlier epoch. It can release, but neither renew nor acquire.</summary>
    public bool IsRevoked { get; init; }

    public static Owner Create(long now, long timeToLive, long revision, string? address) => new(
        now + timeToLive,
        timeToLive,
        revision,
        address,
        LastTicket: 0,
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal),
        HasReceivedToken: false,
        RememberedUntil: 0);

    /// <summary>
    /// Whether this owner replaced another one at the same address, which implies that the other one is dead.
    /// </summary>
    public bool Supersedes(Owner other) => Address is not null && Address == other.Address && BegunAt > other.BegunAt;

    /// <summary>
    /// Handles a repeated registration. An owner with permits or queued claims keeps its time to live; otherwise the new one
    /// applies.
    /// </summary>
    public Owner Enter(long now, long timeToLive, long revision)
    {
        var owner = RememberedUntil > 0 ? Retain(now) : this;
        if (IsRevoked)
        {
            owner = owner with { IsRevoked = false, BegunAt = revision };
        }

        return Resources.IsEmpty ? owner with { TimeToLive = timeToLive, ExpiresAt = now + timeToLive } : owner.Renew(now);
    }

    public Owner Renew(long now) => this with { ExpiresAt = Math.Max(ExpiresAt, now + TimeToLive) };

    /// <summary>Records a granted token, raises the time to live to at least the given value, and renews the owner.</summary>
    public Owner RecordGrant(long now, long timeToLive) => (this with
    {
        TimeToLive = Math.Max(TimeToLive, timeToLive),
        HasReceivedToken = true,
    }).Renew(now);

    /// <summary>
    /// Extends the record's retention after an acquire or release, because a release without a token may arrive late.
    /// </summary>
    public Owner Retain(long now) => this with { RememberedUntil = now + RetentionMillis };

    /// <summary>Ends this incarnation. Returns the record to retain, or null if its retention has elapsed too.</summary>
    /// <param name="now">The coordinator's clock.</param>
    /// <param name="revision">
    /// The revision at which the next incarnation starts. New claims of the ended incarnation are rejected.
    /// </param>
    public Owner? End(long now, long revision) => RememberedUntil <= now ? null : this with
    {
        ExpiresAt = RememberedUntil,
        BegunAt = revision,
        Resources = Resources.Clear(),
    };

    /// <summary>
    /// Records a ticket (claim number) as used, so that no new claim can start with this ticket or a lower one.
    /// </summary>
    public Owner UseTicket(long ticket) => this with { LastTicket = Math.Max(LastTicket, ticket) };
}
