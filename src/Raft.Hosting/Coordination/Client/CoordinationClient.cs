using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Raft.Actors.Client;
using Raft.Coordination.Messages;

namespace Raft.Coordination.Client;

/// <summary>
/// This process's locks, leases, elections, semaphores and counters in a group whose state machine is a
/// <see cref="Coordinator"/>. Have one per process: it renews all that it holds with one command.
/// </summary>
/// <example><code>
/// await using var coordination = new CoordinationClient(client);
/// await using var held = await coordination.AcquireAsync("invoices", waitUpTo: TimeSpan.FromSeconds(10));
/// if (held is not null)
/// {
///     await WriteAsync(held.Token, held.Lost);
/// }
/// </code></example>
public sealed class CoordinationClient : IAsyncDisposable
{
    // Never change it or the hash: two releases would then look for one lock in two places.
    private const int PartitionedLanes = 32;

    private readonly Lane[] _lanes;
    private readonly CoordinationSettings _settings;
    private readonly TimeProvider _time;
    private readonly Func<string> _newName;
    private readonly CancellationTokenSource _stopping = new();
    private readonly OpenReleases _releases = new();
    private long _lastTicket;
    private int _isStopped;

    /// <summary>Makes a client; nothing is sent yet.</summary>
    /// <param name="client">The group's client.</param>
    /// <param name="settings">How long this process may be away and keep what it holds; null: the defaults.</param>
    /// <exception cref="Actors.Settings.RaftConfigurationException">A setting is wrong.</exception>
    public CoordinationClient(RaftClient client, CoordinationSettings? settings = null)
        : this(new CoordinationGroup(client), settings ?? new(), TimeProvider.System, NewName)
    {
    }

    /// <summary>
    /// Makes a client of a partitioned state whose state machine is a <see cref="Coordinator"/>. Names spread over 32 slots, and
    /// this process renews itself in each that it has used. Tokens rise for each name, and say nothing across names.
    /// </summary>
    /// <param name="clientFor">The method <c>PartitionClient.For</c>.</param>
    /// <param name="settings">How long this process may be away and keep what it holds; null: the defaults.</param>
    /// <exception cref="Actors.Settings.RaftConfigurationException">A setting is wrong.</exception>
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

    /// <summary>Whether disposal does nothing: a container would release the locks while services still run under them.</summary>
    internal bool IsStoppedByOwner { get; set; }

    /// <summary>Takes a permit of a resource: a lock, a lease or an election has one, a semaphore several.</summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="waitUpTo">How long to stand in line, also while the group is away; null: not at all.
    /// <see cref="Timeout.InfiniteTimeSpan"/>: until it is this one's turn.</param>
    /// <param name="permits">How many may hold it at a time; the same for all.</param>
    /// <param name="cancellation">Leaves the line.</param>
    /// <returns>The permit; null if others had it all the time.</returns>
    /// <exception cref="RaftRequestException">The group did not answer in time. Nothing is held.</exception>
    /// <exception cref="CoordinationException">The coordinator refused.</exception>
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
                            // The group was out of reach for too long. A new life begins at the end of the line.
                            life.End();
                            life = null;
                            break;
                        case Outdated:
                            // Another task's claim was faster.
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
                    // A caller that waits for others also waits for the group, and keeps its place if that is back in time.
                    await Task.Delay(_settings.PollInterval, _time, cancellation).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            if (isOpen && life is not null)
            {
                // The claim may stand in line, or even have the permit: an answer may have been lost. The caller need not wait.
                _releases.Add(name, ReleaseAsync(life, name, claim));
            }
        }
    }

    /// <summary>A resource's holders, and the values that they have proclaimed.</summary>
    /// <exception cref="RaftRequestException">The group did not answer.</exception>
    public Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellation = default) =>
        LaneOf(name).Group.InspectAsync(name, cancellation);

    /// <summary>
    /// Tells who has a resource, at once and after each change, such as who leads. It looks every
    /// <see cref="CoordinationSettings.PollInterval"/>, so it may miss a holder of a moment. While the group does not answer, it
    /// tells nothing.
    /// </summary>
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

    /// <summary>Adds to a counter, and returns its new value. It begins with 0.</summary>
    /// <exception cref="RaftRequestException">It was not added, or that is not known.</exception>
    public async Task<long> AddAsync(string name, long delta, CancellationToken cancellation = default) =>
        await ApplyAsync(name, new Add(name, delta), cancellation).ConfigureAwait(false) is var answer
            && answer is Counted counted
            ? counted.Value
            : throw CoordinationException.Of(answer);

    /// <summary>Gives back all that this process holds.</summary>
    public ValueTask DisposeAsync() => IsStoppedByOwner ? ValueTask.CompletedTask : StopAsync(isLeaving: true);

    /// <summary>Ends what this process holds, for others at once or when its time is over.</summary>
    internal async ValueTask StopAsync(bool isLeaving)
    {
        if (Interlocked.Exchange(ref _isStopped, 1) == 1)
        {
            return;
        }

        // A call that begins a life gives up, and nobody begins another one.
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
    /// Has the group keep what this process holds for some more time, and no longer, whatever becomes of the process. Another
    /// life at the same address takes the place of this one, and is never renewed.
    /// </summary>
    /// <param name="name">The resource's name.</param>
    /// <param name="time">How long; a second at least.</param>
    internal async Task LeaveBehindAsync(string name, TimeSpan time)
    {
        var least = TimeSpan.FromSeconds(1);
        var settings = _settings with { TimeToLive = time > least ? time : least, RenewalInterval = null };
        var last = new CoordinationClient(LaneOf(name).Group, settings, _time, _newName);
        await last.AcquireAsync(name).ConfigureAwait(false);
        await last.StopAsync(isLeaving: false).ConfigureAwait(false);
    }

    /// <summary>Makes this process's next acquisition of a resource wait for a release that nobody awaits.</summary>
    internal void TrackRelease(string name, Task release) => _releases.Add(name, release);

    internal async Task SendAsync(Proclaim command, CancellationToken cancellation)
    {
        var answer = await ApplyAsync(command.Name, command, cancellation).ConfigureAwait(false);
        if (answer is not Done)
        {
            throw CoordinationException.Of(answer);
        }
    }

    /// <summary>Ends a claim. It tries until the group has answered, or has ended the owner's life, which ends the claim
    /// too.</summary>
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

    /// <summary>A name that no other owner has.</summary>
    internal static string NewName() =>
        string.Create(CultureInfo.InvariantCulture, $"{Environment.MachineName}-{Environment.ProcessId}-{Guid.NewGuid():N}");

    /// <summary>A name's lane: FNV-1a (64 bits) of its UTF-8 bytes, modulo the lanes.</summary>
    /// <summary>Returns the key whose slot holds a name, where the locks are partitioned.</summary>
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
