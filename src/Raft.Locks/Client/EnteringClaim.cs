using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>
/// Sends the claim of an owner that is registered for one request, as an HTTP client's is. That takes one command, or three in a
/// group below <see cref="GroupLevel.EnteringAcquire"/>.
/// </summary>
/// <param name="acquire">The claim.</param>
/// <param name="timeToLive">The milliseconds for which the owner lives unless its claim is granted.</param>
/// <param name="send">Applies a command.</param>
internal sealed class EnteringClaim(Acquire acquire, long timeToLive, Func<CoordinationCommand, Task<CoordinationResult>> send)
{
    // 0 unless the group's level has made a command of its own necessary.
    private long _incarnation;

    /// <summary>Whether the group has responded, and so may have registered the owner.</summary>
    public bool HasEntered { get; private set; }

    /// <summary>The command that ends an owner whose name nobody uses again.</summary>
    public Leave Leave => new(acquire.Owner, _incarnation);

    /// <summary>Sends the claim, for the first time or again.</summary>
    public async Task<CoordinationResult> SendAsync()
    {
        if (_incarnation == 0)
        {
            var entering = acquire with { Incarnation = Acquire.NoIncarnation, EnterFor = timeToLive };
            var result = await send(entering).ConfigureAwait(false);
            HasEntered = true;
            if (result is not Expired)
            {
                return result;
            }

            result = await send(new Enter(acquire.Owner, timeToLive)).ConfigureAwait(false);
            if (result is not Entered entered)
            {
                return result;
            }

            _incarnation = entered.Incarnation;
        }

        return await send(acquire with { Incarnation = _incarnation }).ConfigureAwait(false);
    }
}
