using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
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
    private readonly LockEnvironment _environment;
    private readonly IActorRef _actor;

    [SuppressMessage("Usage", "CA2213", Justification = "It has no timer, and the actor cancels it after the disposal.")]
    private readonly CancellationTokenSource _terminated = new();
    private CancellationToken _processStopping;
    private bool _isStopped;

    /// <summary>Initializes a client without contacting the group.</summary>
    /// <param name="client">The client of the coordinator's group.</param>
    /// <param name="settings">The time to live and timeouts; <see langword="null"/> for the defaults.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public CoordinationClient(RaftClient client, CoordinationSettings? settings = null)
        : this(
            new CoordinationGroup(client), settings ?? new(), LockEnvironment.Of(client), new CoordinationGroup(client.Inline()))
    {
    }

    /// <summary>Initializes a client. Its actor may have another way to the group, which needs no thread pool.</summary>
    internal CoordinationClient(
        ICoordinationGroup group, CoordinationSettings settings, LockEnvironment environment, ICoordinationGroup? ofActor = null)
    {
        _group = group;
        _settings = settings.Validate();
        _environment = environment;
        _actor = environment.Spawn(Props.Create<LockActor>(ofActor ?? group, settings, environment, _terminated));
    }

    internal TimeProvider Time => _environment.Time;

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
    /// <exception cref="OperationCanceledException">The wait was cancelled, or the host is stopping. Nothing is held.</exception>
    /// <exception cref="ObjectDisposedException">This client was disposed. Nothing is held.</exception>
    public async Task<HeldResource?> AcquireAsync(
        string name, TimeSpan? waitUpTo = null, int permits = 1, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var startedAt = Time.GetTimestamp();
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var wait = waitUpTo == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue
                : (waitUpTo ?? TimeSpan.Zero) - Time.GetElapsedTime(startedAt);
            var held = await ClaimAsync(name, wait, permits, cancellationToken).ConfigureAwait(false);
            held?.Client = this;
            if (held is null || (held.IsHeld && !_processStopping.IsCancellationRequested))
            {
                return held;
            }

            // The permit was lost, or the stop began, on the way from the actor to this thread.
            await held.DisposeAsync().ConfigureAwait(false);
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
        return _group.InspectAsync(new Inspect(name), cancellationToken);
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
                await Task.Delay(_settings.PollInterval, Time, cancellationToken).ConfigureAwait(false);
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
        if (!Interlocked.Exchange(ref _isStopped, true))
        {
            await AskAsync(stopped => new LockEvent.Stop(isLeaving, stopped)).ConfigureAwait(false);
            _actor.Tell(PoisonPill.Instance, ActorRefs.NoSender);
        }
    }

    /// <summary>Lets the client take no lock once a token says that its process has begun to stop.</summary>
    internal void StopAcquiringOn(CancellationToken stopping)
    {
        _processStopping = stopping;
        stopping.Register(() => _actor.Tell(new LockEvent.Stopping(CreateStoppingFailure), ActorRefs.NoSender));
    }

    /// <summary>Sends the actor an event, and waits until it has dealt with it, or has terminated.</summary>
    internal async Task AskAsync(Func<TaskCompletionSource, LockEvent> createEvent)
    {
        var done = new TaskCompletionSource(_environment.Continuations);
        using var terminated = _terminated.Token.Register(() => done.TrySetResult());
        _actor.Tell(createEvent(done), ActorRefs.NoSender);
        await done.Task.ConfigureAwait(false);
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

    /// <summary>Returns the first held name that has a prefix and follows another name; null if there is none.</summary>
    internal async Task<string?> FindHeldAsync(string prefix, string? after, CancellationToken cancellationToken)
    {
        var (page, _) = await _group.ReadAsync(new ListResources(prefix, 1, after), cancellationToken).ConfigureAwait(false);
        return JsonSerializer.Deserialize(page.Span, CoordinationJson.Default.ResourcePage)!.Resources.SingleOrDefault()?.Name;
    }

    internal async Task SendAsync(Proclaim command, CancellationToken cancellationToken)
    {
        var result = await ApplyAsync(command, cancellationToken).ConfigureAwait(false);
        if (result is not Done)
        {
            throw CoordinationException.From(result);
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
            await Task.Delay(_settings.PollInterval, Time, cancellationToken).ConfigureAwait(false);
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

    // A background service ends quietly on a cancellation, and an endpoint responds to the cause.
    private OperationCanceledException CreateStoppingFailure() => new(
        "No lock was acquired, because this process is stopping.",
        new RaftRequestException(new ClientStopped(RaftOutcome.NotDone)), _processStopping);

    private async Task<HeldResource?> ClaimAsync(string name, TimeSpan wait, int permits, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isStopped), this);
        if (_processStopping.IsCancellationRequested)
        {
            throw CreateStoppingFailure();
        }

        var caller = new TaskCompletionSource<HeldResource?>(_environment.Continuations);
        var claim = new Claim(name, permits, caller);
        _actor.Tell(new LockEvent.Requested(claim, wait, Activity.Current), ActorRefs.NoSender);
        using var terminated = _terminated.Token.Register(
            () => caller.TrySetException(new RaftRequestException(new ClientStopped(RaftOutcome.NotDone))));
        using var cancelled = cancellationToken.Register(() =>
        {
            if (caller.TrySetCanceled(cancellationToken))
            {
                _actor.Tell(new LockEvent.GivenUp(claim), ActorRefs.NoSender);
            }
        });
        return await caller.Task.ConfigureAwait(false);
    }
}
