using Raft.Actors.Client;
using Raft.Coordination.Client;
using Raft.Coordination.Messages;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Acquires locks as HTTP clients do. Each lock has its own owner, whose claims have no ticket, so a grant is identified by
/// its token. Named clients retry under the same name, even after a restart. An anonymous client leaves the wait queue when
/// its request ends.
/// </summary>
/// <param name="group">The coordination group.</param>
/// <param name="process">The process that acquires the locks.</param>
/// <param name="random">The source of random choices.</param>
/// <param name="settings">The locks' time to live and other timing settings.</param>
/// <param name="name">The process's name across all incarnations.</param>
/// <param name="life">The name of the current incarnation.</param>
internal sealed class PlainLocks(
    ICoordinationGroup group, ClientProcess process, SeededRandom random, CoordinationSettings settings, string name, string life)
{
    private readonly long _timeToLive = (long)settings.TimeToLive.TotalMilliseconds;
    private int _requests;

    /// <summary>Acquires a lock. Returns null if it did not become free in time.</summary>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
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

    /// <summary>
    /// Treats a lock as held from the time that it was requested, and renews it until it is released or lost.
    /// </summary>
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

        // The token may be omitted if the owner never had another one. The group rejects such a release if it is ambiguous.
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

    /// <summary>
    /// Sends a command. Returns null if the group did not respond, in which case any remaining claim expires by itself.
    /// </summary>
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
