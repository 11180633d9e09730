using System.Diagnostics;
using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// Releases the grants that no request awaits, in a group below <see cref="GroupLevel.AbsentWaiters"/>. That grants a lock to
/// a waiter whose request has ended, so the lock would pass from one caller that has left to the next. Thread-safe.
/// </summary>
/// <param name="connect">Returns the lock group, with a new deadline.</param>
/// <param name="timeout">The timeout of a command.</param>
internal sealed class DepartedWaiters(Func<LockGroup> connect, TimeSpan timeout)
{
    // The waiter may have a request open at another server, which needs a moment to take the grant.
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(30);

    // For each lock that is being watched, its departed owners, and when they lose their places.
    private readonly Dictionary<string, Dictionary<string, TimeSpan>> _byLock = [];

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    public void Add(Acquire claim, TimeSpan placeTime)
    {
        bool isNew;
        lock (_byLock)
        {
            isNew = _byLock.TryAdd(claim.Name, []);
            _byLock[claim.Name][claim.Owner] = Now + placeTime;
        }

        if (isNew)
        {
            _ = WatchAsync(claim.Name);
        }
    }

    public void Remove(string name, string owner)
    {
        lock (_byLock)
        {
            _byLock.GetValueOrDefault(name)?.Remove(owner);
        }
    }

    /// <summary>Returns whether any waiter still has its place, and otherwise forgets the lock.</summary>
    private bool IsAnyQueued(string name)
    {
        lock (_byLock)
        {
            var now = Now;
            _byLock[name] = _byLock[name].Where(owner => owner.Value > now).ToDictionary();
            return _byLock[name].Count > 0 || !_byLock.Remove(name);
        }
    }

    private bool HasDeparted(string name, string owner)
    {
        lock (_byLock)
        {
            return _byLock[name].ContainsKey(owner);
        }
    }

    private async Task WatchAsync(string name)
    {
        while (IsAnyQueued(name))
        {
            try
            {
                var group = connect();
                var resource = await group.InspectAsync(new Inspect(name), CancellationToken.None);
                var owners = resource.Holders.Select(static holder => holder.Claim.Owner);
                var unawaited = owners.Where(owner => HasDeparted(name, owner)).ToList();
                await (unawaited is []
                    ? group.PollAsync(LockChanges.KeyOfHolders(name), resource.Revision, CancellationToken.None)
                    : Task.Delay(Grace));
                foreach (var owner in unawaited.Where(owner => HasDeparted(name, owner)))
                {
                    // Without a token, the group refuses to release a grant that its owner may have received.
                    await group.ApplyAsync(new Release(name, owner, Ticket: 0), timeout, CancellationToken.None);
                    Remove(name, owner);
                }
            }
            catch (Exception failed) when (failed is GatewayFailureException or RaftRequestException)
            {
                // The requests report the outage. This loop ends with the waiters' places, and a grant then with its owner.
                await Task.Delay(RequestClaim.RetryInterval);
            }
        }
    }
}
