namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>
/// The leader lease, as the threads that deliver the outbox see it. A process that was paused learns only later that it has been
/// replaced, but its clock shows at once that the lease has ended. Only the node writes it.
/// </summary>
internal sealed class DeliveryLease
{
    private volatile Grant? _grant;

    public void Renew(long term, TimeSpan until) => _grant = new Grant(term, until);

    public void Revoke() => _grant = null;

    public bool IsHeld(long term, ITimeProvider clock) =>
        _grant is { } grant && grant.Term == term && clock.HighResMonotonicClock < grant.Until;

    private sealed record Grant(long Term, TimeSpan Until);
}
