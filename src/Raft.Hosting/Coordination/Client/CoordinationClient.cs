using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Raft.Actors.Client;
using Raft.Coordination.Messages;

namespace Raft.Coordination.Client;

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
    // Never change this number or the hash function: two releases would then map the same lock to different slots.
    private const int PartitionedLanes = 32;

    private readonly Lane[] _lanes;
    private readonly CoordinationSettings _settings;
    private readonly TimeProvider _time;
    private readonly Func<string> _newName;
    private readonly CancellationTokenSource _stopping = new();
    private readonly OpenReleases _releases = new();
    private long _lastTicket;
    private int _isStopped;

    /// <summary>Initializes a client without contacting the group.</summary>
    /// <param name="client">The client of the coordinator's group.</param>
    /// <param name="settings">The time to live and timeouts; <see langword="null"/> for the defaults.</param>
    /// <exception cref="Actors.Settings.RaftConfigurationException">A setting is invalid.</exception>
    public CoordinationClient(RaftClient client, CoordinationSettings? settings = null)
        : this(new CoordinationGroup(client), settings ?? new(), TimeProvider.System, NewName)
    {
    }

    /// <summary>Initializes a client of a partitioned group whose state machine is a <see cref="Coordinator"/>.</summary>
    /// <param name="clientFor">Returns the client for a partition key; pass <c>PartitionClient.For</c>.</param>
    /// <param name="settings">The time to live and timeouts; <see langword="null"/> for the defaults.</param>
    /// <exception cref="Actors.Settings.RaftConfigurationException">A setting is invalid.</exception>
    /// <remarks>
    /// Names are hashed to 32 slots, and this process renews its registration in each slot that it has used. Fencing tokens
    /// increase per name, and cannot be compared across names.
    /// </remarks>
    public CoordinationClient(Func<string, RaftClient> clientFor, CoordinationSettings? settings = null)
        : this(
            Enumerable.Range(0, PartitionedLanes).Select(lane => new CoordinationGroup(clientFor(KeyOfLane(lane)))),
            settings ?? new(),
            TimeProvider.System,
            NewName)
    {
    }

    internal CoordinationClient(ICoordinationGroup group, CoordinationSettings settings, TimeProvider time, Func<string> newName)
        : this([group], settings, time, newName)
    {
    }

    private CoordinationClient(
        IEnumerable<ICoordinationGroup> groups, CoordinationSettings settings, TimeProvider time, Func<string> newName) =>
        (_lanes, _settings, _time, _newName) =
            ([.. groups.Select(static group => new Lane(group))], settings.Validate(), time, newName);

    internal TimeProvider Time => _time;

    /// <summary>
    /// Whether disposal is a no-op. A DI container would otherwise release the locks while services still rely on them.
    /// </summary>
    internal bool IsStoppedByOwner { get; set; }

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
    /// <param name="cancellation">Cancels the wait and leaves the queue.</param>
    /// <returns>
    /// The permit, which is released by disposing it; or <see langword="null"/> if none became available in time.
    /// </returns>
    /// <exception cref="RaftRequestException">The group did not respond in time. Nothing is held.</exception>
    /// <exception cref="CoordinationException">The coordinator rejected the request.</exception>
    /// <exception cref="ObjectDisposedException">This client was disposed. Nothing is held.</exception>
    public async Task<HeldResource?> AcquireAsync(
        string name, TimeSpan? waitUpTo = null, int permits = 1, CancellationToken cancellation = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        await _releases.EndAsync(name).WaitAsync(cancellation).ConfigureAwait(false);
        var begun = _time.GetTimestamp();
        var lane = LaneOf(name);
        var line = new WaitingLine(lane.Group, _time, _settings.PollInterval);
        var (life, claim, isOpen) = ((OwnerLife?)null, new Claim(name, 0), true);
        try
        {
            while (true)
            {
                var left = waitUpTo == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue
                    : (waitUpTo ?? TimeSpan.Zero) - _time.GetElapsedTime(begun);
                try
                {
                    if (life is null)
                    {
                        life = await LifeAsync(lane, cancellation).ConfigureAwait(false);
                        claim = NextClaim(life);
                    }

                    var acquire = new Acquire(name, claim.Owner, claim.Ticket, left > TimeSpan.Zero, permits, life.Number);
                    var answer = await ApplyAsync(name, acquire, cancellation).ConfigureAwait(false);
                    switch (answer)
                    {
                        case Granted granted:
                            isOpen = false;
                            return new HeldResource(this, life, name, claim, granted.Token);
                        case Held or Refused:
                            isOpen = false;
                            return answer is Held ? null : throw CoordinationException.Of(answer);
                        case Expired:
                            // The owner expired while the group was unreachable. A new incarnation joins the end of the
                            // queue.
                            life.End();
                            life = null;
                            break;
                        case Outdated:
                            // A concurrent claim with a higher ticket was applied first.
                            claim = NextClaim(life);
                            break;
                        case Waiting when left <= TimeSpan.Zero:
                            return null;
                        case Waiting waiting:
                            await line.TurnAsync(name, claim, waiting, left, cancellation).ConfigureAwait(false);
                            break;
                        default:
                            throw CoordinationException.Of(answer);
                    }
                }
                catch (RaftRequestException silence) when (!silence.IsPermanent && left > TimeSpan.Zero)
                {
                    // A caller that waits for the resource also waits out an outage, and keeps its queue position if the
                    // group recovers in time.
                    await Task.Delay(_settings.PollInterval, _time, cancellation).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            if (isOpen && life is not null)
            {
                // The claim may be queued, or even granted if a response was lost. Release it in the background.
                _releases.Add(name, ReleaseAsync(life, name, claim));
            }
        }
    }

    /// <summary>Reads a resource's holders, the values that they have published, and its waiters.</summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <returns>The resource's current state.</returns>
    /// <exception cref="RaftRequestException">The group did not respond in time.</exception>
    public Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellation = default) =>
        LaneOf(name).Group.InspectAsync(name, cancellation);

    /// <summary>
    /// Streams a resource's holders, initially and after every change, for example to follow the leader of an election.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="cancellation">Ends the stream.</param>
    /// <returns>An endless sequence of the resource's states.</returns>
    /// <remarks>
    /// It polls every <see cref="CoordinationSettings.PollInterval"/>, so it can miss a short-lived holder. It yields nothing
    /// while the group is unavailable.
    /// </remarks>
    public async IAsyncEnumerable<ResourceInfo> ObserveAsync(
        string name, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        ResourceInfo? known = null;
        while (true)
        {
            if (await TryInspectAsync(name, cancellation).ConfigureAwait(false) is { } now
                && !(known?.Holders.SequenceEqual(now.Holders) ?? false))
            {
                known = now;
                yield return now;
            }

            await Task.Delay(_settings.PollInterval, _time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Atomically adds to a counter. Counters start at 0.</summary>
    /// <param name="name">The counter's name.</param>
    /// <param name="delta">The amount to add, which may be negative.</param>
    /// <param name="cancellation">Stops waiting; the addition may still be applied.</param>
    /// <returns>The counter's new value.</returns>
    /// <exception cref="RaftRequestException">The addition was not applied, or its outcome is unknown.</exception>
    /// <exception cref="CoordinationException">The coordinator rejected the request.</exception>
    public async Task<long> AddAsync(string name, long delta, CancellationToken cancellation = default) =>
        await ApplyAsync(name, new Add(name, delta), cancellation).ConfigureAwait(false) is var answer
            && answer is Counted counted
            ? counted.Value
            : throw CoordinationException.Of(answer);

    /// <summary>Releases all permits that this client holds, and stops it.</summary>
    public ValueTask DisposeAsync() => IsStoppedByOwner ? ValueTask.CompletedTask : StopAsync(isLeaving: true);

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
        await Task.WhenAll(_lanes.Select(async lane =>
        {
            await lane.Beginning.WaitAsync().ConfigureAwait(false);
            if (lane.Life is { } life)
            {
                await life.StopAsync(isLeaving).ConfigureAwait(false);
            }

            lane.Dispose();
        })).ConfigureAwait(false);
        _stopping.Dispose();
    }

    /// <summary>
    /// Makes a held resource expire after a fixed time, regardless of what happens to this process. A new incarnation with
    /// the same address takes it over and is never renewed.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="time">The remaining time to live; at least one second is used.</param>
    internal async Task LeaveBehindAsync(string name, TimeSpan time)
    {
        var least = TimeSpan.FromSeconds(1);
        var settings = _settings with { TimeToLive = time > least ? time : least, RenewalInterval = null };
        var last = new CoordinationClient(LaneOf(name).Group, settings, _time, _newName);
        await last.AcquireAsync(name).ConfigureAwait(false);
        await last.StopAsync(isLeaving: false).ConfigureAwait(false);
    }

    /// <summary>Tracks a background release, so that this process's next acquisition of the resource waits for it.</summary>
    internal void TrackRelease(string name, Task release) => _releases.Add(name, release);

    internal async Task SendAsync(Proclaim command, CancellationToken cancellation)
    {
        var answer = await ApplyAsync(command.Name, command, cancellation).ConfigureAwait(false);
        if (answer is not Done)
        {
            throw CoordinationException.Of(answer);
        }
    }

    /// <summary>
    /// Releases a claim. Retries until the group responds or the owner's incarnation expires, which also ends the claim.
    /// </summary>
    internal async Task ReleaseAsync(OwnerLife life, string name, Claim claim)
    {
        while (!life.IsOver)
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

    private async Task<ResourceInfo?> TryInspectAsync(string name, CancellationToken cancellation)
    {
        try
        {
            return await InspectAsync(name, cancellation).ConfigureAwait(false);
        }
        catch (RaftRequestException silence) when (!silence.IsPermanent)
        {
            return null;
        }
    }

    /// <summary>Generates a unique owner name.</summary>
    internal static string NewName() =>
        string.Create(CultureInfo.InvariantCulture, $"{Environment.MachineName}-{Environment.ProcessId}-{Guid.NewGuid():N}");

    /// <summary>
    /// Returns the partition key for a name when locks are partitioned. The name's bucket is the 64-bit FNV-1a hash of its
    /// UTF-8 bytes, modulo the number of buckets.
    /// </summary>
    internal static string PartitionKeyOf(string name) => KeyOfLane(LaneOf(name, PartitionedLanes));

    private static string KeyOfLane(int lane) => $"lane-{lane}";

    private static int LaneOf(string name, int lanes) => (int)(Abilities.Hash(Encoding.UTF8.GetBytes(name)) % (ulong)lanes);

    private Lane LaneOf(string name) => _lanes[LaneOf(name, _lanes.Length)];

    private Task<CoordinationAnswer> ApplyAsync(string name, CoordinationCommand command, CancellationToken cancellation) =>
        LaneOf(name).Group.ApplyAsync(command, _settings.RequestTimeout, cancellation);

    private Claim NextClaim(OwnerLife life) => new(life.Name, Interlocked.Increment(ref _lastTicket));

    private async Task<OwnerLife> LifeAsync(Lane lane, CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isStopped) == 1, this);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stopping.Token);
        try
        {
            await lane.Beginning.WaitAsync(ended.Token).ConfigureAwait(false);
            try
            {
                return lane.Life is { IsOver: false } known
                    ? known
                    : await BeginLifeAsync(lane, ended.Token).ConfigureAwait(false);
            }
            finally
            {
                lane.Beginning.Release();
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new ObjectDisposedException(nameof(CoordinationClient));
        }
    }

    private async Task<OwnerLife> BeginLifeAsync(Lane lane, CancellationToken cancellation)
    {
        if (lane.Life is { } past)
        {
            lane.Life = null;
            await past.DisposeAsync().ConfigureAwait(false);
        }

        return lane.Life =
            await OwnerLife.BeginAsync(lane.Group, _settings, _time, _newName(), cancellation).ConfigureAwait(false);
    }
}
