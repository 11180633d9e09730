using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Raft.Locks.Client;
using Raft.Locks.Messages;

namespace Raft.Locks;

/// <summary>
/// A client for distributed locks, leases, leader elections, semaphores and counters in a group whose state machine is a
/// <see cref="Coordinator"/>.
/// </summary>
/// <remarks>
/// Use one instance per process, because it renews everything that it holds with a single command. Instances are thread-safe.
/// </remarks>
/// <example>
/// <code>
/// await using var coordination = new CoordinationClient(client);
/// await using var held = await coordination.AcquireAsync("invoices", waitUpTo: TimeSpan.FromSeconds(10));
/// if (held is not null)
/// {
///     await WriteAsync(held.Token, held.Lost);
/// }
/// </code>
/// </example>
public sealed class CoordinationClient : IAsyncDisposable
{
    // Never change this number or the hash function: two releases would then map the same lock to different key slots of a
    // partitioned group.
    internal const int PartitionedBucketCount = 32;

    private readonly OwnerRegistration[] _registrations;
    private readonly CoordinationSettings _settings;
    private readonly TimeProvider _time;
    private readonly Func<string> _newName;
    private readonly CancellationTokenSource _stopping = new();
    private readonly PendingReleases _releases = new();
    private long _lastTicket;
    private int _isStopped;

    /// <summary>Initializes a client without contacting the group.</summary>
    /// <param name="client">The client of the coordinator's group.</param>
    /// <param name="settings">The time to live and timeouts; <see langword="null"/> for the defaults.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public CoordinationClient(RaftClient client, CoordinationSettings? settings = null)
        : this(new CoordinationGroup(client), settings ?? new(), TimeProvider.System, NewName)
    {
    }

    /// <summary>Initializes a client of a partitioned group whose state machine is a <see cref="Coordinator"/>.</summary>
    /// <param name="clientFor">Returns the client for a partition key; pass <c>PartitionClient.For</c>.</param>
    /// <param name="settings">The time to live and timeouts; <see langword="null"/> for the defaults.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    /// <remarks>
    /// Resource names are hashed to 32 partition keys, and this process renews its registration separately under each key
    /// that it has used. Fencing tokens increase per name, and cannot be compared across names.
    /// </remarks>
    public CoordinationClient(Func<string, RaftClient> clientFor, CoordinationSettings? settings = null)
        : this(
            Enumerable.Range(0, PartitionedBucketCount).Select(bucket => new CoordinationGroup(clientFor(KeyOfBucket(bucket)))),
            settings ?? new(),
            TimeProvider.System,
            NewName)
    {
    }

    internal CoordinationClient(ICoordinationGroup group, CoordinationSettings settings, TimeProvider time, Func<string> newName)
        : this([group], settings, time, newName)
    {
    }

    internal CoordinationClient(
        IEnumerable<ICoordinationGroup> groups, CoordinationSettings settings, TimeProvider time, Func<string> newName)
    {
        _registrations = [.. groups.Select(static group => new OwnerRegistration(group))];
        _settings = settings.Validate();
        _time = time;
        _newName = newName;
    }

    internal TimeProvider Time => _time;

    /// <summary>
    /// Whether the Raft runtime stops this client, which makes disposal a no-op. A DI container would otherwise release the
    /// locks while services still rely on them.
    /// </summary>
    internal bool IsStoppedByRuntime { get; set; }

    /// <summary>
    /// Acquires one permit of a resource. A lock, lease or election has one permit; a semaphore has several.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="waitUpTo">
    /// How long to wait in the queue, including time in which the group is unavailable. The default, <see langword="null"/>,
    /// does not wait; <see cref="Timeout.InfiniteTimeSpan"/> waits indefinitely.
    /// </param>
    /// <param name="permits">
    /// The maximum number of concurrent holders, 1 by default. All callers must pass the same number.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait and leaves the queue.</param>
    /// <returns>
    /// The permit, which is released by disposing it; or <see langword="null"/> if none became available in time.
    /// </returns>
    /// <exception cref="RaftRequestException">The group did not respond in time. Nothing is held.</exception>
    /// <exception cref="CoordinationException">The coordinator rejected the request.</exception>
    /// <exception cref="ObjectDisposedException">This client was disposed. Nothing is held.</exception>
    public async Task<HeldResource?> AcquireAsync(
        string name, TimeSpan? waitUpTo = null, int permits = 1, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        await _releases.WaitAsync(name).WaitAsync(cancellationToken).ConfigureAwait(false);
        var startedAt = _time.GetTimestamp();
        var bucket = BucketOf(name);
        var queue = new WaitQueuePoller(bucket.Group, _time, _settings.PollInterval);
        var incarnation = (OwnerIncarnation?)null;
        var claim = new LockClaim(name, 0);
        var isUnresolved = true;
        try
        {
            while (true)
            {
                var remaining = waitUpTo == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue
                    : (waitUpTo ?? TimeSpan.Zero) - _time.GetElapsedTime(startedAt);
                try
                {
                    if (incarnation is null)
                    {
                        incarnation = await GetIncarnationAsync(bucket, cancellationToken).ConfigureAwait(false);
                        claim = NextClaim(incarnation);
                    }

                    var acquire = new Acquire(
                        name, claim.Owner, claim.Ticket, remaining > TimeSpan.Zero, permits, incarnation.Number);
                    var result = await ApplyAsync(name, acquire, cancellationToken).ConfigureAwait(false);
                    switch (result)
                    {
                        case Granted granted:
                            isUnresolved = false;
                            return new HeldResource(this, incarnation, name, claim, granted.Token);
                        case Held or Refused:
                            isUnresolved = false;
                            return result is Held ? null : throw CoordinationException.From(result);
                        case Expired:
                            // The owner expired while the group was unreachable. Register as a new owner, which joins the end
                            // of the wait queue.
                            incarnation.Expire();
                            incarnation = null;
                            break;
                        case Outdated:
                            // A concurrent claim of this process with a higher ticket number was applied first, so retry with
                            // a new number.
                            claim = NextClaim(incarnation);
                            break;
                        case Waiting when remaining <= TimeSpan.Zero:
                            return null;
                        case Waiting waiting:
                            await queue.WaitForTurnAsync(name, claim, waiting, remaining, cancellationToken)
                                .ConfigureAwait(false);
                            break;
                        default:
                            throw CoordinationException.From(result);
                    }
                }
                catch (RaftRequestException failure) when (!failure.IsPermanent && remaining > TimeSpan.Zero)
                {
                    // A caller that waits for the resource also waits out an outage, and keeps its queue position if the
                    // group recovers in time.
                    await Task.Delay(_settings.PollInterval, _time, cancellationToken).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            if (isUnresolved && incarnation is not null)
            {
                // The claim may be queued, or even granted if a response was lost. Release it in the background.
                _releases.Add(name, ReleaseAsync(incarnation, name, claim));
            }
        }
    }

    /// <summary>Reads a resource's holders, the values that they have published, and its waiters.</summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The resource's current state.</returns>
    /// <exception cref="RaftRequestException">The group did not respond in time.</exception>
    public Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellationToken = default) =>
        BucketOf(name).Group.InspectAsync(name, cancellationToken);

    /// <summary>
    /// Streams a resource's holders, initially and after every change, for example to follow the leader of an election.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <returns>An endless sequence of the resource's states.</returns>
    /// <remarks>
    /// It polls every <see cref="CoordinationSettings.PollInterval"/>, so it can miss a short-lived holder. It yields nothing
    /// while the group is unavailable.
    /// </remarks>
    public async IAsyncEnumerable<ResourceInfo> ObserveAsync(
        string name, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ResourceInfo? previous = null;
        while (true)
        {
            if (await TryInspectAsync(name, cancellationToken).ConfigureAwait(false) is { } current
                && !(previous?.Holders.SequenceEqual(current.Holders) ?? false))
            {
                previous = current;
                yield return current;
            }

            await Task.Delay(_settings.PollInterval, _time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Atomically adds to a counter. Counters start at 0.</summary>
    /// <param name="name">The counter's name.</param>
    /// <param name="delta">The amount to add, which may be negative.</param>
    /// <param name="cancellationToken">Stops waiting; the addition may still be applied.</param>
    /// <returns>The counter's new value.</returns>
    /// <exception cref="RaftRequestException">The addition was not applied, or its outcome is unknown.</exception>
    /// <exception cref="CoordinationException">The coordinator rejected the request.</exception>
    public async Task<long> AddAsync(string name, long delta, CancellationToken cancellationToken = default) =>
        await ApplyAsync(name, new Add(name, delta), cancellationToken).ConfigureAwait(false) is var result
            && result is Counted counted
            ? counted.Value
            : throw CoordinationException.From(result);

    /// <summary>Releases all permits that this client holds, and stops it.</summary>
    public ValueTask DisposeAsync() => IsStoppedByRuntime ? ValueTask.CompletedTask : StopAsync(isLeaving: true);

    /// <summary>
    /// Stops the client. Its permits are released immediately if <paramref name="isLeaving"/> is true, and otherwise left to
    /// expire.
    /// </summary>
    internal async ValueTask StopAsync(bool isLeaving)
    {
        if (Interlocked.Exchange(ref _isStopped, 1) == 1)
        {
            return;
        }

        // Cancel any registration in progress, and prevent new ones.
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_registrations.Select(async bucket =>
        {
            await bucket.StartLock.WaitAsync().ConfigureAwait(false);
            if (bucket.Incarnation is { } incarnation)
            {
                await incarnation.StopAsync(isLeaving).ConfigureAwait(false);
            }

            bucket.Dispose();
        })).ConfigureAwait(false);
        _stopping.Dispose();
    }

    /// <summary>Records that a cluster member downs others. Returns false if it has been downed itself.</summary>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    internal async Task<bool> TryDownAsync(string member, string[] others)
    {
        var down = new Down(HashOf(member), Array.ConvertAll(others, HashOf));
        var result = await ApplyAsync(Down.CounterPrefix, down, CancellationToken.None).ConfigureAwait(false);
        return result is Done or Expired ? result is Done : throw CoordinationException.From(result);

        static ulong HashOf(string id) => Capabilities.Hash(Encoding.UTF8.GetBytes(id));
    }

    /// <summary>Tracks a background release, so that this process's next acquisition of the resource waits for it.</summary>
    internal void TrackRelease(string name, Task release) => _releases.Add(name, release);

    internal async Task SendAsync(Proclaim command, CancellationToken cancellationToken)
    {
        var result = await ApplyAsync(command.Name, command, cancellationToken).ConfigureAwait(false);
        if (result is not Done)
        {
            throw CoordinationException.From(result);
        }
    }

    /// <summary>
    /// Releases a claim. Retries until the group responds or the owner's incarnation expires, which also ends the claim.
    /// </summary>
    internal async Task ReleaseAsync(OwnerIncarnation incarnation, string name, LockClaim claim)
    {
        while (!incarnation.IsExpired)
        {
            try
            {
                var release = new Release(name, claim.Owner, claim.Ticket);
                await ApplyAsync(name, release, CancellationToken.None).ConfigureAwait(false);
                return;
            }
            catch (RaftRequestException)
            {
                await Task.Delay(_settings.PollInterval, _time).ConfigureAwait(false);
            }
        }
    }

    private async Task<ResourceInfo?> TryInspectAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await InspectAsync(name, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftRequestException failure) when (!failure.IsPermanent)
        {
            return null;
        }
    }

    /// <summary>Generates a unique owner name.</summary>
    internal static string NewName() =>
        string.Create(CultureInfo.InvariantCulture, $"{Environment.MachineName}-{Environment.ProcessId}-{Guid.NewGuid():N}");

    /// <summary>
    /// Returns the partition key for a name when locks are partitioned. The name's bucket is the 64-bit XXH3 hash of its
    /// UTF-8 bytes, modulo the number of buckets.
    /// </summary>
    internal static string PartitionKeyOf(string name) => KeyOfBucket(BucketOf(name, PartitionedBucketCount));

    internal static string KeyOfBucket(int bucket) => $"lane-{bucket}";

    private static int BucketOf(string name, int bucketCount) =>
        (int)(Capabilities.Hash(Encoding.UTF8.GetBytes(name)) % (ulong)bucketCount);

    private OwnerRegistration BucketOf(string name) => _registrations[BucketOf(name, _registrations.Length)];

    private Task<CoordinationResult> ApplyAsync(string name, CoordinationCommand command, CancellationToken cancellationToken) =>
        BucketOf(name).Group.ApplyAsync(command, _settings.RequestTimeout, cancellationToken);

    private LockClaim NextClaim(OwnerIncarnation incarnation) => new(incarnation.Name, Interlocked.Increment(ref _lastTicket));

    private async Task<OwnerIncarnation> GetIncarnationAsync(OwnerRegistration bucket, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isStopped) == 1, this);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        try
        {
            await bucket.StartLock.WaitAsync(ended.Token).ConfigureAwait(false);
            try
            {
                return bucket.Incarnation is { IsExpired: false } current
                    ? current
                    : await StartIncarnationAsync(bucket, ended.Token).ConfigureAwait(false);
            }
            finally
            {
                bucket.StartLock.Release();
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new ObjectDisposedException(nameof(CoordinationClient));
        }
    }

    private async Task<OwnerIncarnation> StartIncarnationAsync(OwnerRegistration bucket, CancellationToken cancellationToken)
    {
        if (bucket.Incarnation is { } previous)
        {
            bucket.Incarnation = null;
            await previous.DisposeAsync().ConfigureAwait(false);
        }

        return bucket.Incarnation = await OwnerIncarnation
            .StartAsync(bucket.Group, _settings, _time, _newName(), cancellationToken)
            .ConfigureAwait(false);
    }
}
