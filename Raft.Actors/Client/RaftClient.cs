using System.Diagnostics;
using System.Runtime.CompilerServices;
using Raft.Actors.Dispatch;
using Raft.Actors.Membership.Discovery;
using Raft.Actors.Node;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Actors.Telemetry;

namespace Raft.Actors.Client;

/// <summary>
/// A group's client, with tasks. It finds and follows the leader and tries again what is safe to try again. It throws a
/// <see cref="RaftRequestException"/> that says what you may conclude. Use it in actor systems inside and outside the group.
/// Actors send requests such as <see cref="Apply"/> to its <see cref="Actor"/>, in a <see cref="ClientRequest"/> for a timeout.
/// </summary>
public sealed partial class RaftClient
{
    // The actor keeps the time; this is for when it is gone.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    private readonly Lazy<CancellationToken> _stopped;
    private readonly StrongBox<int> _awaited = new();

    /// <summary>Makes a front for a client's actor.</summary>
    /// <param name="actor">The actor.</param>
    /// <param name="timeout">How long a request may take that names no timeout; null: 10 seconds.</param>
    public RaftClient(IActorRef actor, TimeSpan? timeout = null)
        : this(actor, new RaftClientSettings { Group = string.Empty, Timeout = timeout ?? TimeSpan.FromSeconds(10) })
    {
    }

    /// <summary>Creates a client for an actor that was started with these settings.</summary>
    internal RaftClient(IActorRef actor, RaftClientSettings settings)
    {
        (Actor, Settings) = (actor, settings);
        _stopped = new(() => StoppedOf(actor));
    }

    /// <summary>Creates a client that shares another one's actor, through a reference that wraps each request.</summary>
    internal RaftClient(RaftClient other, IActorRef wrapper) =>
        (Actor, Settings, _stopped, _awaited) = (wrapper, other.Settings, other._stopped, other._awaited);

    /// <summary>The client's actor.</summary>
    public IActorRef Actor { get; }

    /// <summary>The client's settings; the defaults if it was created from an actor alone.</summary>
    internal RaftClientSettings Settings { get; }

    /// <summary>Starts a client in an actor system.</summary>
    /// <param name="system">The system, which need not have a server of the group.</param>
    /// <param name="settings">Where the group is.</param>
    /// <param name="name">The name of the client's actor; null: <c>raft-client-{group}</c>.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong.</exception>
    /// <exception cref="InvalidActorNameException">The system has a client of this name already.</exception>
    public static RaftClient Start(ActorSystem system, RaftClientSettings settings, string? name = null)
    {
        _ = RaftExtension.Get(system);
        var extended = (ExtendedActorSystem)system;
        var path = $"/user/{RaftSupervisor.NameOf(settings.Validate().Group)}";
        var props = RaftClientActor.Props(
            settings,
            address => extended.Provider.ResolveActorRef(address + path),
            RaftExtension.NewSeed(),
            ContactsOf(system, settings));
        var actor = system.ActorOf(
            props.On(system.Settings.Config.GetString("raft.dispatcher")), name ?? $"raft-client-{settings.Group}");
        return new RaftClient(actor, settings);
    }

    private static Func<ImmutableArray<string>>? ContactsOf(ActorSystem system, RaftClientSettings settings)
    {
        if (settings.ClusterRole is not { } role)
        {
            return null;
        }

        var cluster = ICluster.Require(system, nameof(settings.ClusterRole), role);
        return () =>
        [
            .. cluster.Look(system, role).Members
                .Where(static member => member.IsReachable)
                .Select(static member => member.Address)
                .Concat(settings.Contacts).Distinct(),
        ];
    }

    /// <summary>Has a command applied.</summary>
    /// <exception cref="RaftRequestException">It was not, or that is not known.</exception>
    public Task<Applied> ApplyAsync(object command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        RequestAsync<Applied>(new Apply(command), timeout, cancellation);

    /// <summary>Asks the state machine.</summary>
    /// <exception cref="RaftRequestException">There was no answer that is fresh enough.</exception>
    public Task<ReadResult> ReadAsync(
        object query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellation = default) =>
        RequestAsync<ReadResult>(new Read(query, consistency), timeout, cancellation);

    /// <summary>
    /// Replaces the group's state by a snapshot's (see <see cref="RestoreRequest"/>), a piece at a time. It goes on under the
    /// next leader, and from where an earlier attempt with the same content ended.
    /// </summary>
    /// <param name="content">The snapshot's content, read from where it stands.</param>
    /// <param name="bytes">How long it is.</param>
    /// <param name="checksum">Its CRC-32C.</param>
    /// <param name="timeout">How long one step may take; null: the client's time. The last step takes as long as the state
    /// machines take to read the state.</param>
    /// <param name="cancellation">Gives up; the state then stays as it is, unless the last step had been sent.</param>
    /// <exception cref="RaftRequestException">The state was not replaced, or that is not known.</exception>
    /// <exception cref="EndOfStreamException">The content is shorter.</exception>
    public async Task<SnapshotRestored> RestoreSnapshotAsync(
        Stream content, long bytes, uint checksum, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        return (SnapshotRestored)await SnapshotUpload
            .SendAsync(content, bytes, checksum, SendAsync, static reply => reply, cancellation)
            .ConfigureAwait(false);

        async Task<IRaftReply> SendAsync(RestoreRequest step) => step switch
        {
            BeginRestore => await RequestAsync<RestoreBegun>(step, timeout, cancellation).ConfigureAwait(false),
            RestoreBlock => await RequestAsync<RestoreBlockTaken>(step, timeout, cancellation).ConfigureAwait(false),
            _ => await RequestAsync<SnapshotRestored>(step, timeout, cancellation).ConfigureAwait(false),
        };
    }

    /// <summary>Asks the state machine of any server whose state is at most this old.</summary>
    /// <exception cref="RaftRequestException">No server was.</exception>
    public Task<ReadResult> ReadBoundedAsync(
        object query, TimeSpan maxStaleness, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        RequestAsync<ReadResult>(new Read(query, ReadConsistency.Bounded) { MaxStaleness = maxStaleness }, timeout, cancellation);

    /// <summary>Has any request answered.</summary>
    /// <exception cref="RaftRequestException">It failed.</exception>
    public Task<T> RequestAsync<T>(
        IRaftRequest request, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        AskAsync<T>(new ClientRequest(request, timeout ?? Settings.Timeout), cancellation);

    /// <summary>
    /// Has a command applied that may be applied twice, such as a renewal. It goes before the commands that wait here.
    /// </summary>
    /// <exception cref="RaftRequestException">It was not applied, or that is not known.</exception>
    internal Task<Applied> ApplyIdempotentAsync(object command, TimeSpan timeout, CancellationToken cancellation) =>
        AskAsync<Applied>(new ClientRequest(new Apply(command), timeout) { IsIdempotent = true }, cancellation);

    /// <summary>
    /// Returns a reference to whichever server is at a position in the client's current view: the own server, the leader, then
    /// the others. Requests to it are sent once, and dropped if there is no such server.
    /// </summary>
    internal IActorRef ServerAt(int position) =>
        new WrappingRef(Actor, $"server-{position}", request => new ServerRequest(position, request));

    private async Task<T> AskAsync<T>(ClientRequest request, CancellationToken cancellation)
    {
        var stopped = _stopped.Value;
        if (stopped.IsCancellationRequested)
        {
            throw new RaftRequestException(new ClientStopped(Outcome.NotDone));
        }

        using var span = request.Request is Apply ? Traces.Source.StartActivity("raft.request", ActivityKind.Client) : null;
        if (request.Request is Apply { TraceParent: null } apply && Traces.Current is { } cause)
        {
            request = request with { Request = apply with { TraceParent = cause } };
        }

        object answer;
        using var both = cancellation.CanBeCanceled
            ? CancellationTokenSource.CreateLinkedTokenSource(cancellation, stopped)
            : null;
        var isAlone = Interlocked.Increment(ref _awaited.Value) == 1;
        try
        {
            var asked = new AnswerTask(Actor, static answer => answer is not (RaftFailure or MalformedMessage));
            Send(request, asked, isAlone);
            answer = await asked.Answer.WaitAsync(request.Timeout!.Value + Grace, both?.Token ?? stopped).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stopped.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw new RaftRequestException(
                new ClientStopped(RequestRules.Of(request.Request).Effect == Effect.None ? Outcome.NotDone : Outcome.Unknown));
        }
        catch (TimeoutException timeout)
        {
            var reason = $"the client's actor has not responded {Grace.TotalSeconds} s after the timeout; look for its restart "
                + "in the log, and for code that blocks the thread pool";
            throw new RaftRequestException(new DeadlinePassed(Outcome.Unknown, 0, reason), timeout);
        }
        finally
        {
            Interlocked.Decrement(ref _awaited.Value);
        }

        return answer switch
        {
            RaftFailure failure => throw new RaftRequestException(failure),
            T expected => expected,
            _ => throw new InvalidOperationException($"{request.Request.GetType().Name} was answered by {answer}"),
        };
    }

    /// <summary>
    /// A single caller's thread does what its request sets off: the node appends it and sends it to the followers. Many callers
    /// would each send a message of their own that way. So their requests gather until a thread of the pool comes to them.
    /// </summary>
    private void Send(ClientRequest request, AnswerTask asked, bool isAlone)
    {
        if (isAlone)
        {
            WorkChain.Run(static call => call.Actor.Tell(call.request, call.asked), (Actor, request, asked));
        }
        else
        {
            Actor.Tell(request, asked);
        }
    }

    /// <summary>
    /// Cancelled when the actor has stopped. It answers nobody then, neither who is under way nor who stands in its mailbox, and
    /// they would wait until their time is over.
    /// </summary>
    private static CancellationToken StoppedOf(IActorRef actor)
    {
        var stopped = new CancellationTokenSource();
        _ = CancelAsync();
        return stopped.Token;

        async Task CancelAsync()
        {
            if (await actor.WatchAsync().ConfigureAwait(false))
            {
                await stopped.CancelAsync().ConfigureAwait(false);
            }
        }
    }
}

/// <summary>A request was not carried out, or it is not known whether it was.</summary>
public sealed class RaftRequestException(RaftFailure failure, Exception? cause = null) : Exception(failure.Message, cause)
{
    /// <summary>The failure that the group, or the client, reported.</summary>
    public RaftFailure Failure { get; } = failure;

    /// <summary>The command's outcome, as far as it is known.</summary>
    public Outcome Outcome => Failure.Outcome;

    /// <summary>Whether the very same request can never succeed.</summary>
    public bool IsPermanent => Failure.IsPermanent;
}
