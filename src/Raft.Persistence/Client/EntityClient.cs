using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol;
using Raft.Actors.Protocol.Primitives;
using Raft.Messages;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// The persistence plugins' client for the entities' group, and the state that a process's plugins share. It resends a command
/// after a failure or timeout, and all its reads are linearizable. Failures are thrown as
/// <see cref="RaftPersistenceException"/>. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim whose wait handle is never used needs no disposal.")]
internal sealed class EntityClient
{
    // A group usually has three or five servers, so while a majority is running, any three servers include a running one.
    private const int ServersToPoll = 3;

    private static readonly TimeSpan HealthTimeout = TimeSpan.FromSeconds(3);

    private readonly RaftClient _client;
    private readonly IActorRef? _ownServer;
    private readonly ITimeProvider _clock;

    // Limits concurrent commands, so that a burst of snapshots leaves room for events in the leader's admission control.
    private readonly SemaphoreSlim _commands = new(64);
    private long _skipLocalServerUntil;

    /// <param name="settings">The persistence settings.</param>
    /// <param name="client">A client of the group.</param>
    /// <param name="servers">The servers to poll for changes on behalf of live queries.</param>
    /// <param name="clock">The clock for deadlines.</param>
    /// <param name="ownServer">This process's server, which is tried first for reads; null sends them to the leader.</param>
    public EntityClient(
        EntitySettings settings, RaftClient client, ImmutableArray<IActorRef> servers, ITimeProvider clock,
        IActorRef? ownServer = null)
    {
        Settings = settings;
        Name = $"'{settings.Group}'";
        Metrics = new EntityMetrics(settings.Group);
        Changes = new ChangeSignal(servers, ProbeAsync, 5 * settings.ResendAfter);
        ImportGate = new ImportGate(this);
        _client = client;
        _clock = clock;
        _ownServer = ownServer;
    }

    public EntitySettings Settings { get; }

    /// <summary>The group's quoted name, for error messages.</summary>
    public string Name { get; }

    public EntityMetrics Metrics { get; }

    public ChangeSignal Changes { get; }

    public ImportGate ImportGate { get; }

    public RaftClient Client => _client;

    public LoadedSnapshots Loaded { get; } = new();

    public RecoveryEpochs Epochs { get; } = new();

    public UnstoredSequenceNumbers Unstored { get; } = new();

    public ILoggingAdapter Logger { get; init; } = NoLogger.Instance;

    /// <summary>The current time on the monotonic clock that deadlines refer to.</summary>
    public TimeSpan Now => _clock.HighResMonotonicClock;

    public static EntityClient Start(ActorSystem system, EntitySettings settings, ImmutableArray<string> addresses)
    {
        var logger = Logging.GetLogger(system, typeof(EntityClient));
        var clientSettings = new RaftClientSettings
        {
            Group = settings.Group,
            Contacts = addresses,
            AttemptTimeout = settings.ResendAfter,
            MaxBackoff = TimeSpan.FromMilliseconds(200),
        };
        var provider = ((ExtendedActorSystem)system).Provider;
        var path = $"/user/{ServerPath.NameOf(settings.Group)}";
        var localServer = settings.HasServer ? provider.ResolveCurrent(addresses[0] + path) : null;
        var client = RaftClient.Start(system, clientSettings, "entity-client");
        var servers = Enumerable.Range(0, ServersToPoll).Select(client.ServerAt);
        return new EntityClient(settings, client, [.. servers], system.Scheduler, localServer) { Logger = logger };
    }

    /// <summary>Decodes the result of a command or a query.</summary>
    public static T DecodeResult<T>(object? result)
        where T : EntityResult => Expect<T>(Decode(result));

    /// <summary>Decodes a result, which may be a refusal.</summary>
    public static EntityResult Decode(object? result)
    {
        try
        {
            return EntityCodec.DecodeResult(result is byte[] bytes ? bytes : result as ReadOnlyMemory<byte>? ?? default);
        }
        catch (MalformedMessageException error)
        {
            throw Unreadable(error);
        }
    }

    /// <summary>Whether a read failed only because the group is temporarily unavailable.</summary>
    public static bool IsTransient(RaftPersistenceException failure) =>
        failure.InnerException is RaftRequestException { IsPermanent: false };

    /// <summary>
    /// Sends a command on behalf of an actor, which receives exactly one <see cref="Applied"/> or <see cref="RaftFailure"/>.
    /// </summary>
    public void Send(EntityCommand command, TimeSpan timeout, IActorRef replyTo) =>
        _client.Actor.Tell(new ClientRequest(new Apply(EntityCodec.Encode(command)), timeout) { IsIdempotent = true }, replyTo);

    /// <summary>
    /// Replicates a command and returns its result. The deadline refers to <see cref="Now"/>, and defaults to
    /// <c>write-timeout</c> from now.
    /// </summary>
    public async Task<T> ApplyAsync<T>(
        EntityCommand command, TimeSpan? deadline = null, CancellationToken cancellationToken = default)
        where T : EntityResult
    {
        var end = deadline ?? (Now + Settings.WriteTimeout);
        await _commands.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var applied = _client.ApplyIdempotentAsync(EntityCodec.Encode(command), TimeUntil(end), cancellationToken);
            return DecodeResult<T>((await applied.ConfigureAwait(false)).Result);
        }
        catch (RaftRequestException failure)
        {
            throw FailureOf(failure);
        }
        finally
        {
            _commands.Release();
        }
    }

    /// <summary>
    /// Runs a linearizable query and returns its result. The deadline refers to <see cref="Now"/>, and defaults to
    /// <c>read-timeout</c> from now.
    /// </summary>
    public async Task<T> ReadAsync<T>(EntityQuery query, TimeSpan? deadline = null, CancellationToken cancellationToken = default)
        where T : EntityResult =>
        DecodeResult<T>((await ReadAsync(query, deadline, cancellationToken).ConfigureAwait(false)).Result);

    /// <summary>
    /// Runs a query within <c>read-timeout</c>, and also returns the log index and the state version that the result
    /// reflects.
    /// </summary>
    public async Task<(T Result, ReadPoint Point)> ReadVersionedAsync<T>(EntityQuery query, CancellationToken cancellationToken)
        where T : EntityResult
    {
        var read = await ReadAsync(new ReadVersioned(query), null, cancellationToken).ConfigureAwait(false);
        var versioned = DecodeResult<VersionedResult>(read.Result);
        var version = versioned.Version with { Group = read.Source.Group };
        return (Expect<T>(versioned.Result), new ReadPoint(read.Revision, version));
    }

    /// <summary>Runs a query, and also returns the <see cref="EntityEpoch"/> that its result belongs to.</summary>
    public async Task<(T Result, long Epoch)> ReadWithEpochAsync<T>(EntityQuery query, TimeSpan? deadline = null)
        where T : EntityResult
    {
        var versioned = await ReadAsync<VersionedResult>(new ReadVersioned(query), deadline).ConfigureAwait(false);
        return (Expect<T>(versioned.Result), versioned.Version.Epoch);
    }

    /// <summary>Checks health with a linearizable read, which requires a leader and a quorum.</summary>
    public async Task<PersistenceHealthCheckResult> CheckAsync(CancellationToken cancellationToken)
    {
        try
        {
            var statistics = await ReadAsync<EntityStatistics>(new ReadStatistics(), Now + HealthTimeout, cancellationToken)
                .ConfigureAwait(false);
            return new PersistenceHealthCheckResult(
                PersistenceHealthStatus.Healthy,
                $"Group {Name} is responding",
                Data: new Dictionary<string, object>
                {
                    ["entities"] = statistics.Entities,
                    ["last-offset"] = statistics.LastPosition,
                    ["bytes"] = statistics.Bytes,
                });
        }
        catch (Exception failure) when (failure is RaftPersistenceException or OperationCanceledException)
        {
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Unhealthy, failure.Message, failure);
        }
    }

    private static T Expect<T>(EntityResult result)
        where T : EntityResult => result switch
        {
            // The outcome is unknown, because an earlier attempt may have had a different result.
            NotAccepted refusal =>
                throw new RaftPersistenceException($"The group rejected the request: {refusal.Reason}.", RaftOutcome.Unknown),
            T expected => expected,
            _ => throw Unreadable(new MalformedMessageException($"it is {result.GetType().Name} and not {typeof(T).Name}")),
        };

    private static RaftPersistenceException Unreadable(MalformedMessageException error) =>
        new($"Failed to decode the group's response: {error.Message}. Its servers must run EntityLog.",
            RaftOutcome.Unknown, error);

    /// <summary>Reads from this process's server if possible, and otherwise from the leader.</summary>
    private async Task<ReadResult> ReadAsync(EntityQuery query, TimeSpan? deadline, CancellationToken cancellationToken)
    {
        var timeout = deadline is { } end ? TimeUntil(end) : Settings.ReadTimeout;
        var bytes = EntityCodec.Encode(query);
        if (_ownServer is not null && Now.Ticks >= Volatile.Read(ref _skipLocalServerUntil))
        {
            var pending = new ResponseTask(_ownServer, static _ => true, _client.Environment);
            _ownServer.Tell(new Read(bytes, ReadConsistency.Follower) { Timeout = Settings.ResendAfter }, pending);
            await ((Task)pending.Response).WaitAsync(Settings.ResendAfter, _client.Environment.Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            var response = pending.Response.IsCompleted ? await pending.Response.ConfigureAwait(false) : null;
            if (response is ReadResult localResult)
            {
                Metrics.RecordRead("own");
                return localResult;
            }

            if (response is null or ReadTimedOut)
            {
                // Skip the local server for a while. It may be catching up for minutes, and each page would wait for it
                // first.
                Volatile.Write(ref _skipLocalServerUntil, (Now + (5 * Settings.ResendAfter)).Ticks);
            }
        }

        try
        {
            var read = await _client.ReadAsync(bytes, ReadConsistency.Linearizable, timeout, cancellationToken)
                .ConfigureAwait(false);
            Metrics.RecordRead("leader");
            return read;
        }
        catch (RaftRequestException failure)
        {
            throw FailureOf(failure);
        }
    }

    private async Task<ReadPoint?> ProbeAsync()
    {
        try
        {
            return (await ReadVersionedAsync<EntityStatistics>(new ReadStatistics(), default).ConfigureAwait(false)).Point;
        }
        catch (RaftPersistenceException failure) when (IsTransient(failure))
        {
            Logger.Warning("Live queries failed to reach their group, and keep waiting. {Reason}", failure.Message);
            return null;
        }
    }

    private TimeSpan TimeUntil(TimeSpan deadline) => deadline - Now is { Ticks: > 0 } remaining
        ? remaining
        : throw new RaftPersistenceException($"The deadline passed before the request could be sent to group {Name}.");

    private RaftPersistenceException FailureOf(RaftRequestException failure) =>
        new($"The request to group {Name} failed: {failure.Message}.", failure.Outcome, failure);
}
