using Raft.Actors.Client;
using Raft.Coordination.Client;
using Raft.Coordination.Messages;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Takes locks as those do who speak HTTP. Each lock has an owner of its own, whose claims have no ticket: a grant is known by
/// its token. Some name themselves, and ask again under that name, also after a restart. A client without a name leaves the line
/// with its request.
/// </summary>
/// <param name="group">The group.</param>
/// <param name="process">The process that wants locks.</param>
/// <param name="random">Decides.</param>
/// <param name="settings">How long locks live.</param>
/// <param name="name">The process's name in all of its lives.</param>
/// <param name="life">Its name in this life.</param>
internal sealed class PlainLocks(
    ICoordinationGroup group, ClientProcess process, SeededRandom random, CoordinationSettings settings, string name, string life)
{
    private readonly long _timeToLive = (long)settings.TimeToLive.TotalMilliseconds;
    private int _requests;

    /// <summary>Takes a lock; null: it was not free in time.</summary>
    /// <exception cref="RaftRequestException">The group did not answer.</exception>
    public async Task<TakenLock?> AcquireAsync(string resource, TimeSpan? patience, CancellationToken cancellation)
    {
        var isNamed = random.Chance(0.5);
        var owner = $"{(isNamed ? name : $"{life}-{++_requests}")}@{resource}";
        if (await SendAsync(new Enter(owner, _timeToLive), cancellation).ConfigureAwait(false) is not Entered entered)
        {
            return null;
        }

        TakenLock? taken = null;
        try
        {
            var acquire = new Acquire(
                resource, owner, 0, patience is not null, LockTable.PermitsOf(resource), entered.Life, _timeToLive);
            taken = await AcquireAsync(acquire, patience ?? TimeSpan.Zero, cancellation).ConfigureAwait(false);
            return taken;
        }
        finally
        {
            if (taken is null && !isNamed)
            {
                _ = TrySendAsync(new Leave(owner, entered.Life));
            }
        }
    }

    private async Task<TakenLock?> AcquireAsync(Acquire acquire, TimeSpan patience, CancellationToken cancellation)
    {
        var begun = process.GetTimestamp();
        var line = new WaitingLine(group, process, settings.PollInterval);
        while (true)
        {
            var sent = process.GetTimestamp();
            var answer = await SendAsync(acquire, cancellation).ConfigureAwait(false);
            if (answer is Granted granted)
            {
                return Hold(acquire, granted.Token, sent);
            }

            var left = patience == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : patience - process.GetElapsedTime(begun);
            if (answer is not Waiting waiting || left <= TimeSpan.Zero)
            {
                return null;
            }

            await line.TurnAsync(acquire.Name, new Claim(acquire.Owner, 0), waiting, left, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Counts on a lock from when it was asked for, and renews it until it is given back or lost.</summary>
    private TakenLock Hold(Acquire acquire, long token, long sent)
    {
        var (confirmed, isOver) = (sent, false);
        _ = RenewAsync();
        return new TakenLock(acquire.Name, token, IsHeld, GiveBackAsync);

        bool IsHeld() => !isOver && process.GetElapsedTime(confirmed) < settings.Usable;

        async Task RenewAsync()
        {
            while (IsHeld())
            {
                await Task.Delay(settings.TimeToLive / 3, process).ConfigureAwait(false);
                var asked = process.GetTimestamp();
                switch (IsHeld() ? await TrySendAsync(new KeepAlive(acquire.Owner, Token: token)).ConfigureAwait(false) : null)
                {
                    case KeptAlive when IsHeld():
                        confirmed = asked;
                        break;
                    case Expired:
                        isOver = true;
                        break;
                }
            }
        }

        // The token may be missing where the owner never had another one. That is refused where it may be wrong.
        async ValueTask GiveBackAsync()
        {
            isOver = true;
            var release = new Release(acquire.Name, acquire.Owner, 0, random.Chance(0.3) ? 0 : token);
            if (await TrySendAsync(release).ConfigureAwait(false) is Refused)
            {
                await TrySendAsync(release with { Token = token }).ConfigureAwait(false);
            }
        }
    }

    private Task<CoordinationAnswer> SendAsync(CoordinationCommand command, CancellationToken cancellation) =>
        group.ApplyAsync(command, settings.RequestTimeout, cancellation);

    /// <summary>Null: the group did not answer, and time ends what is open.</summary>
    private async Task<CoordinationAnswer?> TrySendAsync(CoordinationCommand command)
    {
        try
        {
            return await SendAsync(command, CancellationToken.None).ConfigureAwait(false);
        }
        catch (RaftRequestException)
        {
            return null;
        }
    }
}
