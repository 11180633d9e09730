using Raft.Actors.Common.Logging;

namespace Raft.Actors.Client;

/// <summary>
/// Remembers that a client's group has just failed, for callers that can go on without it, such as rate limiters. They then send
/// only one probe at a time, whose success closes the breaker. Thread-safe.
/// </summary>
internal sealed class CircuitBreaker
{
    // Only requests cause probes. Without any, a failure soon says nothing about the group.
    private static readonly TimeSpan FailureMemory = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly LogRateLimiter _logLimiter = new();
    private TimeSpan _openUntil;
    private TimeSpan _longestFailedTimeout;
    private bool _isProbing;

    /// <summary>
    /// Returns whether a request with this timeout should not wait for the group. A failure after a shorter timeout does not
    /// count, because a longer wait may outlast the election.
    /// </summary>
    public bool IsOpenFor(TimeSpan timeout, TimeSpan now)
    {
        lock (_lock)
        {
            return IsOpen(now) && timeout <= _longestFailedTimeout;
        }
    }

    /// <summary>Returns whether the caller is to send the probe. It must then call <see cref="EndProbe"/>.</summary>
    public bool TryBeginProbe()
    {
        lock (_lock)
        {
            var isFirst = !_isProbing;
            _isProbing = true;
            return isFirst;
        }
    }

    public void EndProbe()
    {
        lock (_lock)
        {
            _isProbing = false;
        }
    }

    public void OnResponse()
    {
        lock (_lock)
        {
            _longestFailedTimeout = TimeSpan.Zero;
        }
    }

    public void OnFailure(TimeSpan timeout, TimeSpan now)
    {
        lock (_lock)
        {
            _longestFailedTimeout = IsOpen(now) && _longestFailedTimeout > timeout ? _longestFailedTimeout : timeout;
            _openUntil = now + FailureMemory;
        }
    }

    /// <summary>Rate-limits the callers' warnings about failures.</summary>
    public bool ShouldLog(TimeSpan now)
    {
        lock (_lock)
        {
            return _logLimiter.ShouldLog(now, out _);
        }
    }

    private bool IsOpen(TimeSpan now) => now < _openUntil || _isProbing;
}
