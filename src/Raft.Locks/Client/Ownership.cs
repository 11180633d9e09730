using System.Collections.Concurrent;

namespace Raft.Locks.Client;

/// <summary>
/// One registration of this process as an owner of locks. It ends when no renewal is acknowledged in time, and then all its locks
/// are lost. That goes by the clock alone, so it needs neither the client's actor nor the thread pool. Thread-safe.
/// </summary>
/// <param name="name">The owner's name, which is unique to this registration.</param>
/// <param name="incarnation">The number that the group has assigned to it.</param>
/// <param name="sentAt">When the registration was sent. The group has applied it later, so the time may count from then.</param>
/// <param name="holdTime">How long it lasts after a renewal was sent.</param>
/// <param name="environment">The clock and the threads.</param>
internal sealed class Ownership(string name, long incarnation, long sentAt, TimeSpan holdTime, LockEnvironment environment)
{
    private const long Ended = long.MinValue;

    private readonly ConcurrentDictionary<long, HeldResource> _held = new();
    private long _renewedAt = sentAt;

    public string Name => name;

    public long Incarnation => incarnation;

    public bool IsValid => Remaining > TimeSpan.Zero;

    /// <summary>The time until the group may give the locks to others. Once anybody has seen none, no renewal counts.</summary>
    public TimeSpan Remaining
    {
        get
        {
            for (long at; (at = Volatile.Read(ref _renewedAt)) != Ended; Interlocked.CompareExchange(ref _renewedAt, Ended, at))
            {
                if (holdTime - environment.Time.GetElapsedTime(at) is { Ticks: > 0 } remaining)
                {
                    return remaining;
                }
            }

            return TimeSpan.Zero;
        }
    }

    public void Renew(long renewalSentAt)
    {
        var at = Volatile.Read(ref _renewedAt);
        if (IsValid)
        {
            Interlocked.CompareExchange(ref _renewedAt, renewalSentAt, at);
        }
    }

    /// <summary>Ends the ownership once its time is up, and then calls an action.</summary>
    public void EndInTime(Action then)
    {
        if (Remaining is { Ticks: > 0 } remaining)
        {
            environment.After(remaining, () => EndInTime(then));
        }
        else
        {
            End(then);
        }
    }

    /// <summary>Adds a lock that will learn of its loss. Returns false if it is lost already.</summary>
    public bool TryAdd(HeldResource held) => _held.TryAdd(held.Claim.Ticket, held) && IsValid;

    public void Remove(long ticket) => _held.TryRemove(ticket, out _);

    /// <summary>Ends the ownership, cancels each lock's token, and then calls an action without waiting for callbacks.</summary>
    public void End(Action then)
    {
        Volatile.Write(ref _renewedAt, Ended);
        var lost = new ConcurrentQueue<HeldResource>(_held.Values);
        var (uncancelled, spareThreads) = (lost.Count + 1, 0);
        StartThread();
        OnCancelled();

        void StartThread()
        {
            if (!lost.IsEmpty)
            {
                Interlocked.Increment(ref spareThreads);
                environment.StartThread(CancelInTurn);
            }
        }

        // A callback may block its thread, so the last spare one first starts another.
        void CancelInTurn()
        {
            while (lost.TryDequeue(out var held))
            {
                if (Interlocked.Decrement(ref spareThreads) == 0)
                {
                    StartThread();
                }

                held.Lose(OnCancelled);
                Interlocked.Increment(ref spareThreads);
            }
        }

        void OnCancelled()
        {
            if (Interlocked.Decrement(ref uncancelled) == 0)
            {
                then();
            }
        }
    }
}
