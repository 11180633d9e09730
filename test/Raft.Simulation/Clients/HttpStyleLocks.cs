using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Acquires locks as HTTP clients do. Each lock is requested under its own owner name and without a ticket (the number that
/// distinguishes an owner's requests), so a grant is identified by its fencing token. Named clients retry under the same
/// name, even after a restart. An anonymous client leaves the wait queue when its request ends.
/// </summary>
/// <param name="group">The coordination group.</param>
/// <param name="process">The process that acquires the locks.</param>
/// <param name="random">The source of random choices.</param>
/// <param name="settings">The locks' time to live and other timing settings.</param>
/// <param name="name">The process's name across all incarnations.</param>
/// <param name="incarnation">The name of the current incarnation.</param>
internal sealed class HttpStyleLocks(
    ICoordinationGroup group, ClientProcess process, SeededRandom random, CoordinationSettings settings, string name,
    string incarnation)
{
    private readonly long _timeToLive = (long)settings.TimeToLive.TotalMilliseconds;
    private int _requests;

    /// <summary>Acquires a lock. Returns null if it did not become free in time.</summary>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    public async Task<AcquiredLock?> AcquireAsync(string resource, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var isNamed = random.Chance(0.5);
        var owner = $"{(isNamed ? name : $"{incarnation}-{++_requests}")}@{resource}";
        var acquire = new Acquire(
            resource, owner, 0, timeout is not null, LockTable.PermitsOf(resource), TimeToLive: _timeToLive);
        var startedAt = process.GetTimestamp();
        var sent = startedAt;
        var claim = new RequestClaim(group, acquire, _timeToLive, command =>
        {
            sent = process.GetTimestamp();
            return SendAsync(command, CancellationToken.None);
        });
        AcquiredLock? acquired = null;
        try
        {
            // A long wait takes several requests, between which the claim is absent.
            while (true)
            {
                var left = timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue
                    : (timeout ?? TimeSpan.Zero) - process.GetElapsedTime(startedAt);
                var isLast = left <= settings.TimeToLive / 2;
                var response = await claim.AcquireAsync(isLast ? left : settings.TimeToLive / 2, process, cancellationToken)
                    .ConfigureAwait(false);
                if (response is not Waiting || isLast)
                {
                    return acquired = response is Granted granted ? Hold(acquire, granted.Token, sent) : null;
                }
            }
        }
        finally
        {
            if (acquired is null && (isNamed ? claim.Departure : (CoordinationCommand)claim.Leave) is { } cleanup)
            {
                _ = TrySendAsync(cleanup);
            }
        }
    }

    /// <summary>
    /// Treats a lock as held from the time that it was requested, and renews it until it is released or lost.
    /// </summary>
    private AcquiredLock Hold(Acquire acquire, long token, long sent)
    {
        var (confirmed, hasEnded) = (sent, false);
        _ = RenewAsync();
        return new AcquiredLock(acquire.Name, token, IsHeld, ReleaseAsync);

        bool IsHeld() => !hasEnded && process.GetElapsedTime(confirmed) < settings.SafeHoldTime;

        async Task RenewAsync()
        {
            while (IsHeld())
            {
                await Task.Delay(settings.TimeToLive / 3, process).ConfigureAwait(false);
                var sentAt = process.GetTimestamp();
                switch (IsHeld() ? await TrySendAsync(new KeepAlive(acquire.Owner, Token: token)).ConfigureAwait(false) : null)
                {
                    case KeptAlive when IsHeld():
                        confirmed = sentAt;
                        break;
                    case Expired:
                        hasEnded = true;
                        break;
                }
            }
        }

        // A release may omit the fencing token if the owner never had another one. The group rejects such a release if it is
        // ambiguous.
        async ValueTask ReleaseAsync()
        {
            hasEnded = true;
            var release = new Release(acquire.Name, acquire.Owner, 0, random.Chance(0.3) ? 0 : token);
            if (await TrySendAsync(release).ConfigureAwait(false) is Refused)
            {
                await TrySendAsync(release with { Token = token }).ConfigureAwait(false);
            }
        }
    }

    private Task<CoordinationResult> SendAsync(CoordinationCommand command, CancellationToken cancellationToken) =>
        group.ApplyAsync(command, settings.RequestTimeout, cancellationToken);

    /// <summary>
    /// Sends a command. Returns null if the group did not respond, in which case any lock or queue position left behind
    /// expires by itself.
    /// </summary>
    private async Task<CoordinationResult?> TrySendAsync(CoordinationCommand command)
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
