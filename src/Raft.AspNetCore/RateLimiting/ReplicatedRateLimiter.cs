using System.Threading.RateLimiting;
using Raft.AspNetCore.RateLimiting;
using Raft.Collections.StateMachine;

namespace Raft.Collections;

/// <summary>
/// A fixed-window rate limiter whose count is a key of a replicated dictionary, so that all processes share one limit
/// (docs/guide/aspnet-core.md, Rate limits). Thread-safe.
/// </summary>
/// <remarks>
/// Only <see cref="RateLimiter.AcquireAsync"/> grants permits, because it must ask the group.
/// <see cref="RateLimiter.AttemptAcquire"/> refuses them without counting, after which ASP.NET Core's middleware calls the other.
/// There is no queue. A refusal has <see cref="MetadataName.RetryAfter"/>.
/// <para>If the group fails, no request waits for it: see <see cref="ReplicatedRateLimiterOptions.RefusesDuringOutage"/>.</para>
/// </remarks>
public sealed class ReplicatedRateLimiter : RateLimiter
{
    // A caller beyond its limit must not cost a write for each request. An operator's reset takes effect after this time.
    private static readonly TimeSpan RefusalMemory = TimeSpan.FromSeconds(1);

    private readonly ReplicatedRateLimiterOptions _options;
    private readonly KeyIncrement _increment;
    private readonly CounterOutage _group;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();

    // The window as this process knows it: the group's latest response, and the permits granted without the group since.
    private (long Count, TimeSpan End) _window;
    private (long Version, TimeSpan At) _response;
    private TimeSpan _usedAt;
    private long _granted;
    private long _refused;

    /// <summary>Creates a limiter without contacting the group.</summary>
    /// <param name="counters">A dictionary that <c>AddDictionary</c> has added.</param>
    /// <param name="key">The key of the count, such as a user's name. Two limits need different keys or dictionaries.</param>
    /// <param name="options">The limit.</param>
    /// <exception cref="ArgumentException">An option is out of range, or the dictionary is a fake.</exception>
    public ReplicatedRateLimiter(IReplicatedDictionary<string, long> counters, string key, ReplicatedRateLimiterOptions options)
    {
        ArgumentNullException.ThrowIfNull(counters);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(options.PermitLimit);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        var dictionary = counters as ReplicatedDictionary<string, long> ?? throw new ArgumentException(
            $"A '{counters.GetType()}' cannot count permits; use a dictionary of AddDictionary or of RaftTestGroup.",
            nameof(counters));
        _options = options;
        _increment = dictionary.CreateIncrement(key, delta: 0, options.Window) with { Max = options.PermitLimit };
        _group = CounterOutage.Of(dictionary.Client);
        _time = dictionary.Client.Time;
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

    private TimeSpan Now => _time.GetElapsedTime(0);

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
        ArgumentOutOfRangeException.ThrowIfGreaterThan(permitCount, _options.PermitLimit);
        lock (_lock)
        {
            // No permits is the way to ask whether any are left.
            return new Lease(permitCount == 0 && KnownCount < _options.PermitLimit, retryAfter: null);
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

        var result = await _group.TryIncrementAsync(_increment with { Delta = permitCount }, _options.Timeout, cancellationToken)
            .ConfigureAwait(false);
        lock (_lock)
        {
            return Decide(permitCount, result is null ? TryGrantAlone(permitCount) : Record(result));
        }
    }

    private bool HasRoomFor(int permits) => KnownCount <= _options.PermitLimit - permits;

    private bool Record(KeyValueResult result)
    {
        // Concurrent requests continue in any order.
        if (result.Version >= _response.Version)
        {
            _response = (result.Version, Now);
            _window = (result.Number, Now + TimeSpan.FromMilliseconds(result.TimeToLive ?? 0));
        }

        return result.Kind == KeyValueResultKind.Incremented;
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

    private Lease Decide(int permits, bool isGranted)
    {
        if (isGranted)
        {
            _granted++;
            return new Lease(isAcquired: true, retryAfter: null);
        }

        _refused++;
        return new Lease(isAcquired: false, HasRoomFor(permits) ? _options.Timeout : _window.End - Now);
    }

    private sealed class Lease(bool isAcquired, TimeSpan? retryAfter) : RateLimitLease
    {
        public override bool IsAcquired => isAcquired;

        public override IEnumerable<string> MetadataNames => retryAfter is null ? [] : [MetadataName.RetryAfter.Name];

        public override bool TryGetMetadata(string metadataName, out object? metadata)
        {
            metadata = metadataName == MetadataName.RetryAfter.Name ? retryAfter : null;
            return metadata is not null;
        }
    }
}
