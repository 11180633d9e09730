using Raft.Actors.Client;
using Raft.Actors.Common;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Transport;
using Raft.Actors.Transport.Peers;

namespace Raft;

/// <summary>
/// A client of one Raft group. It discovers the leader, follows leader and membership changes, and retries requests when that
/// is safe (dissertation chapter 6).
/// </summary>
/// <remarks>
/// This type is thread-safe. It works in any actor system, whether or not that system hosts a server of the group.
/// <para>Commands use a client session, so a retried command is applied only once. A failed request throws a
/// <see cref="RaftRequestException"/>, whose outcome tells whether the command may have been applied.</para>
/// <para>Commands are applied in the order of the calls, even if they are not awaited. A command may fail, but is never applied
/// after a later one. A read does not wait for earlier commands; await a command before you read its effect.</para>
/// <para>Actors can send requests such as <see cref="Apply"/> directly to <see cref="Actor"/>, wrapped in a
/// <see cref="ClientRequest"/> to set a timeout or a context. Each actor's commands are applied in the order sent. Messages and
/// calls count as different senders.</para>
/// <para>The client does not wait for one command's response before it sends the next. Only when a command needs a retry do its
/// later commands wait for it, whichever actor sent them.</para>
/// </remarks>
/// <example>
/// Apply a command, then run a linearizable query. The state machine defines the meaning of both.
/// <code>
/// var client = RaftClient.Start(system, new RaftClientSettings
/// {
///     Group = "counter",
///     Contacts = ["akka.tcp://raft@10.0.0.1:4053"],
/// });
/// Applied applied = await client.ApplyAsync(5);
/// ReadResult read = await client.ReadAsync("total");
/// </code>
/// </example>
public sealed partial class RaftClient
{
    private readonly Lazy<CallWatchdog> _watchdog;
    private readonly RequestBatcher _batcher = new();
    private readonly CommandArena _arena = new();
    private PayloadCodec? _codec;

    /// <summary>
    /// Creates a client that wraps an existing client actor. To start a new client, use <see cref="Start"/>.
    /// </summary>
    /// <param name="actor">The client actor.</param>
    /// <param name="timeout">The timeout for requests that do not specify one. The default is 10 seconds.</param>
    public RaftClient(IActorRef actor, TimeSpan? timeout = null)
        : this(actor, new RaftClientSettings { Group = string.Empty, Timeout = timeout ?? TimeSpan.FromSeconds(10) })
    {
    }

    /// <summary>Creates a client for an actor that was started with these settings.</summary>
    internal RaftClient(IActorRef actor, RaftClientSettings settings)
    {
        Actor = actor;
        Settings = settings;
        Environment = ClientEnvironment.Of(actor);
        _watchdog = new(() => CallWatchdog.Watch(actor, Environment));
    }

    /// <summary>Creates a client for the test kit, whose actor responds before <c>Tell</c> returns, and never stops.</summary>
    internal RaftClient(IActorRef actor, ClientEnvironment environment)
        : this(actor)
    {
        Environment = environment;
        _watchdog = new(() => new CallWatchdog(Time));
    }

    /// <summary>
    /// The actor that implements this client. It accepts Raft requests, <see cref="ClientRequest"/> and
    /// <see cref="Watch"/>.
    /// </summary>
    public IActorRef Actor { get; }

    /// <summary>The client's settings; the defaults if it was created from an actor alone.</summary>
    internal RaftClientSettings Settings { get; }

    internal ClientEnvironment Environment { get; private init; }

    internal TimeProvider Time => Environment.Time;

    internal CircuitBreaker Breaker { get; } = new();

    /// <summary>Starts a client in an actor system. Returns without waiting for the group to respond.</summary>
    /// <param name="system">The actor system. It does not need to host a server of the group.</param>
    /// <param name="settings">The group's name and contact addresses, and the retry policy.</param>
    /// <param name="name">The name of the client's actor. The default is <c>raft-client-{group}</c>.</param>
    /// <returns>The client, which runs until its <see cref="Actor"/> or the actor system stops.</returns>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    /// <exception cref="InvalidActorNameException">The actor system already has an actor with this name.</exception>
    public static RaftClient Start(ActorSystem system, RaftClientSettings settings, string? name = null)
    {
        SystemDefaults.AddTo(system);
        Remoting.Of(system).RequireProtection();
        var group = settings.Validate().Group;
        var extended = (ExtendedActorSystem)system;
        if (!settings.Contacts.IsDefaultOrEmpty && !settings.Contacts.Any(contact => AddressScheme.IsUsable(extended, contact)))
        {
            AddressScheme.Require(extended, settings.Contacts[0], nameof(settings.Contacts));
        }

        var props = RaftClientActor.Props(
            settings,
            address => ResolveServer(system, address, group),
            ClientEnvironment.Of(system).NewSeed(),
            CreateContactProvider(system, settings));
        var actor = system.ActorOf(
            props.On(system.Settings.Config.GetString("raft.dispatcher")).WithMailbox(ClientMailbox.Id),
            name ?? $"raft-client-{settings.Group}");
        return new RaftClient(actor, settings);
    }

    /// <summary>Returns the server of a group in the process with an address.</summary>
    internal static IActorRef ResolveServer(ActorSystem system, string address, string group)
    {
        var extended = (ExtendedActorSystem)system;
        var server = ClientEnvironment.Of(system)
            .Resolve(extended.Provider, AddressScheme.Adapt(extended, address), ServerPath.NameOf(group));
        return Remoting.Of(system).Wrap(server);
    }

    private static Func<ImmutableArray<string>>? CreateContactProvider(ActorSystem system, RaftClientSettings settings)
    {
        if (settings.ClusterRole is not { } role)
        {
            return null;
        }

        var cluster = ICluster.Require(system, nameof(settings.ClusterRole), role);
        return () =>
        [
            .. cluster.GetView(system, role).Members
                .Where(static member => member.IsReachable)
                .Select(static member => member.Address)
                .Concat(settings.Contacts).Distinct(),
        ];
    }

    /// <summary>
    /// Replicates a command and returns the state machine's result once the command is committed and applied (dissertation
    /// 3.5 and 6.3).
    /// </summary>
    /// <param name="command">
    /// The command: bytes, a string, a number, a boolean, or an object of a type listed in <c>raft.types</c>. It is copied
    /// before this method returns its task, so the caller may reuse it.
    /// </param>
    /// <param name="timeout">
    /// The time limit, including retries. The default is <see cref="RaftClientSettings.Timeout"/>.
    /// </param>
    /// <param name="cancellationToken">Stops waiting. The command may still be applied.</param>
    /// <returns>The state machine's result, with the index and term of the command's log entry.</returns>
    /// <exception cref="RaftRequestException">
    /// The command failed. <see cref="RaftRequestException.Outcome"/> is <see cref="RaftOutcome.NotDone"/> if it was not applied,
    /// <see cref="RaftOutcome.Unknown"/> if it may have been, and <see cref="RaftOutcome.Done"/> if it was applied but its result
    /// is unavailable.
    /// </exception>
    public Task<Applied> ApplyAsync(object command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        RequestAsync<Applied>(_arena.CreateRequest(command), timeout, cancellationToken);

    /// <summary>Runs a read-only query against the state machine, without appending to the log (dissertation 6.4).</summary>
    /// <param name="query">The query to pass to the state machine.</param>
    /// <param name="consistency">The required consistency. The default is linearizable.</param>
    /// <param name="timeout">
    /// The time limit, including retries. The default is <see cref="RaftClientSettings.Timeout"/>.
    /// </param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The query's result, with the applied index at which it was read.</returns>
    /// <exception cref="RaftRequestException">
    /// No server could serve the query at the required consistency in time, or the query failed. A read is always safe to
    /// retry.
    /// </exception>
    public Task<ReadResult> ReadAsync(
        object query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        RequestAsync<ReadResult>(new Read(query, consistency), timeout, cancellationToken);

    /// <summary>
    /// Replaces the group's in-memory state with a snapshot, once every reachable replica has shown that it can read and hold
    /// it. The upload survives leader changes. The replaced state is not saved; to restore a backup, use <c>BackupClient</c>.
    /// </summary>
    /// <param name="blocks">
    /// The blocks of a snapshot of the group's state machine. They are enumerated twice, and must be the same both times.
    /// </param>
    /// <param name="timeout">
    /// The time limit for each step. The default is <see cref="RaftClientSettings.Timeout"/>. Steps that wait for a snapshot to
    /// be written or read may take five times as long.
    /// </param>
    /// <param name="cancellationToken">
    /// Abandons the upload. The state is unchanged unless the last step has already been sent.
    /// </param>
    /// <returns>The confirmation, with the log index at which the state was replaced.</returns>
    /// <exception cref="RaftRequestException">
    /// The state was not replaced, or the outcome is unknown; see <see cref="RaftRequestException.Outcome"/>.
    /// </exception>
    /// <exception cref="InvalidDataException">The two enumerations differed in length. The state is unchanged.</exception>
    public async Task<SnapshotRestored> RestoreSnapshotAsync(
        IEnumerable<ReadOnlyMemory<byte>> blocks, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(blocks);
        var limit = timeout ?? Settings.Timeout;
        var digest = blocks.Aggregate(default(BlockDigest), static (sum, block) => sum.Add(block.Span));
        var restore = new GroupRestore(this, digest, new RestoreChecks(limit, cancellationToken), limit, cancellationToken);
        try
        {
            await restore.CheckAsync(stateMachine: null).ConfigureAwait(false);
            foreach (var block in blocks)
            {
                await restore.WriteAsync(block).ConfigureAwait(false);
            }

            await restore.PrepareAsync().ConfigureAwait(false);
            return await restore.CompleteAsync().ConfigureAwait(false);
        }
        finally
        {
            await restore.TryCancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Runs a read-only query with bounded staleness. Any server whose state is recent enough can serve it.
    /// </summary>
    /// <param name="query">The query to pass to the state machine.</param>
    /// <param name="maxStaleness">
    /// The maximum age of the state. The result reflects every write that was committed at least this long ago.
    /// </param>
    /// <param name="timeout">
    /// The time limit, including retries. The default is <see cref="RaftClientSettings.Timeout"/>.
    /// </param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The query's result, with the applied index at which it was read.</returns>
    /// <exception cref="RaftRequestException">
    /// No server with a sufficiently recent state responded in time, or the query failed.
    /// </exception>
    public Task<ReadResult> ReadBoundedAsync(
        object query, TimeSpan maxStaleness, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        RequestAsync<ReadResult>(
            new Read(query, ReadConsistency.Bounded) { MaxStaleness = maxStaleness }, timeout, cancellationToken);

    /// <summary>
    /// Sends any request to the group, such as a membership change or a status request, and returns the response.
    /// </summary>
    /// <typeparam name="T">The type of the request's successful response.</typeparam>
    /// <param name="request">The request to send.</param>
    /// <param name="timeout">
    /// The time limit, including retries. The default is <see cref="RaftClientSettings.Timeout"/>.
    /// </param>
    /// <param name="cancellationToken">Stops waiting. The request may still take effect.</param>
    /// <returns>The successful response.</returns>
    /// <exception cref="RaftRequestException">
    /// The request failed; <see cref="RaftRequestException.Outcome"/> tells whether it may have taken effect.
    /// </exception>
    /// <exception cref="InvalidOperationException">The response is not a <typeparamref name="T"/>.</exception>
    public Task<T> RequestAsync<T>(
        IRaftRequest request, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        AskAsync<T>(new ClientRequest(request, timeout ?? Settings.Timeout), cancellationToken);

    /// <summary>
    /// Replicates a command that is safe to apply twice, such as a lease renewal. It bypasses the client's queue.
    /// </summary>
    /// <exception cref="RaftRequestException">The command was not applied, or its outcome is unknown.</exception>
    internal Task<Applied> ApplyIdempotentAsync(object command, TimeSpan timeout, CancellationToken cancellationToken) =>
        AskAsync<Applied>(new ClientRequest(new Apply(command), timeout) { IsIdempotent = true }, cancellationToken);

    /// <summary>Replicates a command that is not shed under overload, with the default timeout.</summary>
    /// <exception cref="RaftRequestException">The command was not applied, or its outcome is unknown.</exception>
    internal Task<Applied> ApplyWithPolicyAsync(Apply command, OverloadPolicy policy, CancellationToken cancellationToken) =>
        AskAsync<Applied>(new ClientRequest(command, Settings.Timeout) { OnOverload = policy }, cancellationToken);

    /// <summary>
    /// Returns this client for a caller that is an actor. Its tasks continue on the thread that delivers the response, so they
    /// need no thread pool, and must do no more than send a message.
    /// </summary>
    internal RaftClient Inline() => new(Actor, Settings) { Environment = new InlineEnvironment(Time) };

    /// <summary>
    /// Returns a reference to the server at a position in the client's current view: the local server, the leader, then the
    /// others. Requests to it are sent once, and dropped if there is no such server.
    /// </summary>
    internal IActorRef ServerAt(int position) =>
        new WrappingRef(Actor, $"server-{position}", request => new ServerRequest(position, request));

    private async Task<T> AskAsync<T>(ClientRequest request, CancellationToken cancellationToken)
    {
        var original = request.Request;
        request = CaptureObjects(request);
        using var span = RequestTracing.StartSpan(original);
        var traced = RequestTracing.Propagate(request.Request, span, Traces.Current);
        if (span is not null || !ReferenceEquals(traced, request.Request))
        {
            request = request with { Request = traced, Span = span };
        }

        if (request.Request is Apply command && OutboxScope.IsActive)
        {
            request = request with { Request = command with { IsFromEffect = true } };
        }

        if (request.Request is Read && cancellationToken.CanBeCanceled)
        {
            request = request with { Cancellation = cancellationToken };
        }

        var pending = new ResponseTask(Actor, static response => response is not (RaftFailure or MalformedMessage), Environment);
        var longestWait = request.Timeout!.Value + (request.OnOverload == OverloadPolicy.Wait ? TimeSpan.FromDays(1) : default);
        var watched = _watchdog.Value.TryAdd(request.Request, pending, longestWait)
            ?? throw new RaftRequestException(new ClientStopped(RaftOutcome.NotDone));

        // A long poll is always pending, so counting it would make the only caller wait for a batch.
        var batcher = request.Request is ReadChanges ? new RequestBatcher() : _batcher;
        var isRenewal = request.IsIdempotent || request.OnOverload == OverloadPolicy.Bypass;
        var scope = CommandScope.Current is { } flow && RequestRules.Of(original).Effect != RequestEffect.None ? flow : null;
        scope?.OnSent();
        object response;
        try
        {
            batcher.Send(Actor, request, pending, isUrgent: isRenewal || Environment.IsSingleThreaded);
            using var cancellation = pending.CancelOn(cancellationToken);
            response = await pending.Response.ConfigureAwait(false);
        }
        finally
        {
            batcher.OnCompleted();
            _watchdog.Value.Remove(watched);
        }

        if (response is Applied && request.Request is Apply applied)
        {
            _arena.OnApplied(applied);
        }

        if (response is RaftFailure { Outcome: RaftOutcome.NotDone })
        {
            scope?.OnNotDone();
        }

        return response switch
        {
            RaftFailure failure => throw new RaftRequestException(failure),
            T expected => expected,
            _ => throw new InvalidOperationException(
                $"{request.Request.GetType().Name} received an unexpected response: {response}"),
        };
    }

    /// <summary>
    /// Serializes a request's object on the caller's thread. A retry may be sent after the call has ended, when the caller
    /// owns the object again. A slow serializer also delays only this caller.
    /// </summary>
    private ClientRequest CaptureObjects(ClientRequest request) => request.Request switch
    {
        Apply { IdempotencyKeyError: { } error } => throw new RaftRequestException(new InvalidRequest(error)),
        Apply apply when PayloadCodec.IsLiveObject(apply.Command) && Capture(apply.Command) is { } command =>
            request with { Request = apply with { Command = command } },
        Read read when PayloadCodec.IsLiveObject(read.Query) && Capture(read.Query) is { } query =>
            request with { Request = read with { Query = query } },
        _ => request,
    };

    private CapturedObject? Capture(object value)
    {
        // Without a codec the actor is a test double, which expects the object.
        _codec ??= RaftSerialization.FindCodecOf(Actor);
        try
        {
            return _codec?.Capture(value);
        }
        catch (PayloadException cause)
        {
            RaftFailure failure = cause.Size is { } size
                ? new TooLarge(size, _codec!.MaxBytes)
                : new InvalidRequest(cause.Message);
            throw new RaftRequestException(failure, cause);
        }
    }
}

/// <summary>
/// The exception that is thrown when a request to a Raft group fails. Check <see cref="Outcome"/> before retrying a command,
/// because it may have been applied.
/// </summary>
/// <param name="failure">The failure that the group or the client reported.</param>
/// <param name="cause">The underlying exception, if any.</param>
public sealed class RaftRequestException(RaftFailure failure, Exception? cause = null) : Exception(failure.Message, cause)
{
    /// <summary>The failure that the group or the client reported. Its type identifies the cause.</summary>
    public RaftFailure Failure { get; } = failure;

    /// <summary>Whether the request took effect, did not take effect, or may have.</summary>
    public RaftOutcome Outcome => Failure.Outcome;

    /// <summary>Whether the same request can never succeed, so that retrying is pointless.</summary>
    public bool IsPermanent => Failure.IsPermanent;

    /// <summary>The exception that a command's or query's handler threw; null if the request failed otherwise.</summary>
    public HandlerError? HandlerError => Failure switch
    {
        CommandFailed command => new(command.ExceptionType, command.Reason, command.Details),
        StateMachineFailed { ExceptionType: { } type } query => new(type, query.Reason, query.Details),
        _ => null,
    };
}
