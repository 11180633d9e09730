using System.Threading.RateLimiting;
using Raft.AspNetCore.RateLimiting;

namespace Raft.Collections;

/// <summary>
/// A fixed-window rate limiter whose count is a key of a replicated dictionary, so that all processes share one limit
/// (docs/guide/aspnet-core.md, Rate limits). Thread-safe.
/// </summary>
/// <remarks>
/// Only <see cref="RateLimiter.AcquireAsync"/> grants permits, because it must ask the group. ASP.NET Core's middleware calls
/// only that method once the application has added a dictionary of <c>string</c> and <c>long</c>. There is no queue. A refusal
/// has <see cref="MetadataName.RetryAfter"/>.
/// <para><see cref="RateLimiter.AttemptAcquire"/> throws <see cref="NotSupportedException"/> for any permit. If it refused, a
/// caller that then tries the other method would take two permits from each limiter that it asks before this one.</para>
/// </remarks>
public sealed class ReplicatedRateLimiter : RateLimiter
{
    // A caller beyond its limit must not cost a write for each request. An operator's reset takes effect after this time.
    private static readonly TimeSpan RefusalMemory = TimeSpan.FromSeconds(1);

    private readonly ReplicatedRateLimiterOptions _options;
    private readonly PermitCounter _counter;
    private readonly Lock _lock = new();

    // The window as this process knows it: the group's latest response, and the permits granted without the group since.
    private (long Count, TimeSpan End) _window;
    private (long Version, TimeSpan At) _response;
    private TimeSpan _usedAt;
    private long _granted;
    private long _refused;

    /// <summary>Creates a limiter without contacting the group.</summary>
    /// <param name="counters">A dictionary that <c>AddDictionary</c> has added.</param>
    /// <param name="key">
    /// Whose requests are counted, such as a user's name. Limiters share a count if they have the same key, limit and window.
    /// </param>
    /// <param name="options">The limit.</param>
    /// <exception cref="ArgumentException">An option is out of range, or <c>RefusesDuringOutage</c> is not set.</exception>
    public ReplicatedRateLimiter(IReplicatedDictionary<string, long> counters, string key, ReplicatedRateLimiterOptions options)
    {
        ArgumentNullException.ThrowIfNull(counters);
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(options.PermitLimit);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        if (!options.HasOutageChoice)
        {
            throw new ArgumentException(
                $"{nameof(options.RefusesDuringOutage)} is not set, and no default suits every limit. Set it to true to refuse "
                + "requests while the group cannot count them, as for logins. Set it to false to let each process count alone.",
                nameof(options));
        }

        _options = options;
        _counter = PermitCounter.Create(counters, key, options);
        _usedAt = Now;
    }

    /// <inheritdoc />
    public override TimeSpan? IdleDuration
    {
        get
        {
            lock (_lock)
            {
                // The count must outlast an outage, so the limiter is in use until its window ends.
                var idle = Now - (_usedAt > _window.End ? _usedAt : _window.End);
                return idle >= TimeSpan.Zero ? idle : null;
            }
        }
    }

    private TimeSpan Now => _counter.Time.GetElapsedTime(0);

    private long KnownCount => Now < _window.End ? _window.Count : 0;

    /// <summary>Returns this process's totals, and the permits that were left at its latest request.</summary>
    public override RateLimiterStatistics GetStatistics()
    {
        lock (_lock)
        {
            return new RateLimiterStatistics
            {
                CurrentAvailablePermits = Math.Clamp(_options.PermitLimit - KnownCount, 0, _options.PermitLimit),
                TotalSuccessfulLeases = _granted,
                TotalFailedLeases = _refused,
            };
        }
    }

    /// <inheritdoc />
    protected override RateLimitLease AttemptAcquireCore(int permitCount)
    {
        if (permitCount > 0)
        {
            throw new NotSupportedException(
                "A replicated rate limiter must ask its group, so call AcquireAsync. ASP.NET Core's middleware does that if you "
                + "call AddDictionary<string, long> in AddRaft, configure it in AddRateLimiter, and call UseRateLimiter() "
                + "without options.");
        }

        lock (_lock)
        {
            // No permits is the way to ask whether any are left.
            return KnownCount < _options.PermitLimit ? PermitLease.Granted : PermitLease.Refused;
        }
    }

    /// <inheritdoc />
    protected override async ValueTask<RateLimitLease> AcquireAsyncCore(int permitCount, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(permitCount, _options.PermitLimit);
        if (permitCount == 0)
        {
            return AttemptAcquireCore(permitCount);
        }

        lock (_lock)
        {
            _usedAt = Now;
            if (_usedAt - _response.At < RefusalMemory && !HasRoomFor(permitCount))
            {
                return Decide(permitCount, isGranted: false);
            }
        }

        var counted = await _counter.TryCountAsync(permitCount, cancellationToken).ConfigureAwait(false);
        lock (_lock)
        {
            if (counted is not { } response)
            {
                return Decide(permitCount, TryGrantAlone(permitCount));
            }

            Record(response);
            return response.IsGranted ? Grant() : Refuse(response.TimeLeft);
        }
    }

    private bool HasRoomFor(int permits) => KnownCount <= _options.PermitLimit - permits;

    private void Record(PermitCount response)
    {
        // Concurrent requests continue in any order.
        if (response.Version >= _response.Version)
        {
            _response = (response.Version, Now);
            _window = (response.Count, Now + response.TimeLeft);
        }
    }

    private bool TryGrantAlone(int permits)
    {
        if (_options.RefusesDuringOutage || !HasRoomFor(permits))
        {
            return false;
        }

        _window = Now < _window.End ? (_window.Count + permits, _window.End) : (permits, Now + _options.Window);
        return true;
    }

    private PermitLease Decide(int permits, bool isGranted) =>
        isGranted ? Grant() : Refuse(HasRoomFor(permits) ? _options.Timeout : _window.End - Now);

    private PermitLease Grant()
    {
        _granted++;
        return PermitLease.Granted;
    }

    private PermitLease Refuse(TimeSpan retryAfter)
    {
        _refused++;
        return new PermitLease(isAcquired: false, retryAfter);
    }
}
