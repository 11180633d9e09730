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
/// <para>A group's limits are fixed. It holds 64 MiB, with 100,000 held resources, 100,000 counters that are not 0, and 10,000
/// clients. An HTTP caller counts as a client for each lock that it holds or waits for. A resource has at most 1,000 permits and
/// 1,000 waiters. A name has at most 256 characters, a published value 4,096, and the time to live is at most one day.</para>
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
    private readonly ICoordinationGroup _group;
    private readonly CoordinationSettings _settings;
    private readonly TimeProvider _time;
    private readonly Func<string> _newName;
    private readonly CancellationTokenSource _stopping = new();
    private readonly PendingReleases _releases = new();

    // Ensures that only one caller at a time starts a new incarnation.
    private readonly SemaphoreSlim _startLock = new(1);
    private OwnerIncarnation? _incarnation;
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

    internal CoordinationClient(ICoordinationGroup group, CoordinationSettings settings, TimeProvider time, Func<string> newName)
    {
        _group = group;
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
                        incarnation = await GetIncarnationAsync(cancellationToken).ConfigureAwait(false);
                        claim = NextClaim(incarnation);
                    }

                    var acquire = new Acquire(
                        name, claim.Owner, claim.Ticket, remaining > TimeSpan.Zero, permits, incarnation.Number);
                    var (result, token) = await incarnation.Grants
                        .AcquireAsync(acquire, () => ApplyAsync(acquire, cancellationToken), remaining, cancellationToken)
                        .ConfigureAwait(false);

                    // Only the command finds out whether an owner that was not renewed meanwhile still exists.
                    result = token is not null && !incarnation.IsExpired ? new Granted(token.Value) : result;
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
                        case Waiting:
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
    public Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        return _group.InspectAsync(name, cancellationToken);
    }

    /// <summary>
    /// Streams a resource's holders, initially and after every change, for example to follow the leader of an election.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <returns>An endless sequence of the resource's states.</returns>
    /// <remarks>
    /// It reads the resource after each change, so it can miss a short-lived holder. It yields nothing while the group is
    /// unavailable.
    /// </remarks>
    public async IAsyncEnumerable<ResourceInfo> ObserveAsync(
        string name, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ResourceInfo? previous = null;
        while (true)
        {
            if (await TryInspectAsync(name, cancellationToken).ConfigureAwait(false) is not { } current)
            {
                await Task.Delay(_settings.PollInterval, _time, cancellationToken).ConfigureAwait(false);
                continue;
            }

            if (previous is null || !previous.Holders.SequenceEqual(current.Holders))
            {
                previous = current;
                yield return current;
            }

            await WaitForHoldersAsync(name, current, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Atomically adds to a counter, which starts at 0. Prefer a dictionary's <c>IncrementAsync</c>.</summary>
    /// <param name="name">The counter's name.</param>
    /// <param name="delta">The amount to add, which may be negative.</param>
    /// <param name="cancellationToken">Stops waiting; the addition may still be applied.</param>
    /// <returns>The counter's new value.</returns>
    /// <exception cref="RaftRequestException">The addition was not applied, or its outcome is unknown.</exception>
    /// <exception cref="CoordinationException">The request was rejected, for example because the sum exceeds 64 bits.</exception>
    public async Task<long> AddAsync(string name, long delta, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        var result = await CounterAddition.ApplyAsync(_group, new Add(name, delta), _settings.RequestTimeout, cancellationToken)
            .ConfigureAwait(false);
        return result is Counted counted ? counted.Value : throw CoordinationException.From(result);
    }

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
        await _startLock.WaitAsync().ConfigureAwait(false);
        if (_incarnation is { } incarnation)
        {
            await incarnation.StopAsync(isLeaving).ConfigureAwait(false);
        }

        _startLock.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Records that a cluster member downs others. Returns false if it has been downed itself.</summary>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    internal async Task<bool> TryDownAsync(string member, string[] others)
    {
        var down = new Down(HashOf(member), Array.ConvertAll(others, HashOf));
        var result = await ApplyAsync(down, CancellationToken.None).ConfigureAwait(false);
        return result is Done or Expired ? result is Done : throw CoordinationException.From(result);

        static ulong HashOf(string id) => Capabilities.Hash(Encoding.UTF8.GetBytes(id));
    }

    /// <summary>Tracks a background release, so that this process's next acquisition of the resource waits for it.</summary>
    internal void TrackRelease(string name, Task release) => _releases.Add(name, release);

    internal async Task SendAsync(Proclaim command, CancellationToken cancellationToken)
    {
        var result = await ApplyAsync(command, cancellationToken).ConfigureAwait(false);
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
                await ApplyAsync(release, CancellationToken.None).ConfigureAwait(false);
                return;
            }
            catch (RaftRequestException)
            {
                await Task.Delay(_settings.PollInterval, _time).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits until the holders may differ from those that were read.</summary>
    private async Task WaitForHoldersAsync(string name, ResourceInfo read, CancellationToken cancellationToken)
    {
        try
        {
            await _group.PollAsync(LockChanges.KeyOfHolders(name), read.Revision, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftRequestException)
        {
            // The next read finds the change.
            await Task.Delay(_settings.PollInterval, _time, cancellationToken).ConfigureAwait(false);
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

    private Task<CoordinationResult> ApplyAsync(CoordinationCommand command, CancellationToken cancellationToken) =>
        _group.ApplyAsync(command, _settings.RequestTimeout, cancellationToken);

    private LockClaim NextClaim(OwnerIncarnation incarnation) => new(incarnation.Name, Interlocked.Increment(ref _lastTicket));

    private async Task<OwnerIncarnation> GetIncarnationAsync(CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isStopped) == 1, this);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        try
        {
            await _startLock.WaitAsync(ended.Token).ConfigureAwait(false);
            try
            {
                return _incarnation is { IsExpired: false } current
                    ? current
                    : await StartIncarnationAsync(ended.Token).ConfigureAwait(false);
            }
            finally
            {
                _startLock.Release();
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new ObjectDisposedException(nameof(CoordinationClient));
        }
    }

    private async Task<OwnerIncarnation> StartIncarnationAsync(CancellationToken cancellationToken)
    {
        if (_incarnation is { } previous)
        {
            _incarnation = null;
            await previous.DisposeAsync().ConfigureAwait(false);
        }

        return _incarnation = await OwnerIncarnation
            .StartAsync(_group, _settings, _time, _newName(), cancellationToken)
            .ConfigureAwait(false);
    }
}
