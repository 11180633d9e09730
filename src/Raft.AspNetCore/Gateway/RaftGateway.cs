using System.Net;
using Akka.Actor;
using Raft.Actors.Client;
using Raft.Actors.Model;
using Raft.Actors.Protocol;
using Raft.Actors.Telemetry;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Gateway;

/// <summary>
/// Sends HTTP requests to the local node without retrying them, and reports their outcome. A follower forwards them to the
/// leader or returns the leader's address (<c>raft.apply-on-follower</c>). Only snapshot transfers and consistency checks use
/// a client that tracks the leader.
/// </summary>
internal sealed class RaftGateway(ActorSystem system, string group, IActorRef raft, EndpointSettings settings)
{
    private static readonly ShuttingDown Stopped = new(Outcome.NotDone);

    // The actor name must be unique: the application has its own client, and may map its groups at several paths.
    private readonly Lazy<RaftClient> _client = new(() => RaftClient.Start(
        system,
        new RaftClientSettings
        {
            Group = group,
            Contacts = [((ExtendedActorSystem)system).Provider.DefaultAddress.ToString()],
            AttemptTimeout = settings.RequestTimeout,
        },
        $"raft-import-{group}-{Guid.NewGuid():N}"));

    // Requests that arrive after the node has stopped, while HTTP is draining, fail immediately instead of timing out.
    private readonly Task _stopped = raft.WatchAsync();

    /// <summary>The group's name.</summary>
    public string Group => group;

    /// <summary>
    /// Whether the gateway itself resends a request to the leader, because the node redirects instead of forwarding.
    /// </summary>
    public bool AsksLeader { get; init; }

    /// <summary>
    /// Replicates a command and returns its result. It is never retried here, because a retry could apply it twice. A client
    /// that uses a session can retry safely.
    /// </summary>
    public async Task<GatewayAnswer> WriteAsync(
        byte[] command, CommandSession? session, IPAddress? client, Deadline deadline, CancellationToken aborted)
    {
        if (deadline.Remaining == TimeSpan.Zero)
        {
            return new GatewayAnswer.Silent(
                "the request timed out before the command was sent", Outcome.NotDone, TimedOut: true);
        }

        var apply = new Apply(command) { Session = session, TraceParent = Traces.Current };
        return await AskAsync(apply, deadline, Outcome.Unknown, aborted, client);
    }

    /// <summary>Queries the state machine.</summary>
    public Task<GatewayAnswer> ReadAsync(Read read, IPAddress? client, Deadline deadline, CancellationToken aborted) =>
        AskAsync(read, deadline, Outcome.NotDone, aborted, client);

    /// <summary>Sends a request that changes the group. A timeout has an unknown outcome.</summary>
    public Task<GatewayAnswer> AdministerAsync(IRaftRequest request, Deadline deadline, CancellationToken aborted) =>
        AskAsync(request, deadline, Outcome.Unknown, aborted);

    /// <summary>Sends a request that the local node handles in any role. A timeout is reported as not done.</summary>
    public Task<GatewayAnswer> OwnAsync(IRaftRequest request, Deadline deadline, CancellationToken aborted) =>
        AskAsync(request, deadline, Outcome.NotDone, aborted);

    /// <summary>
    /// Sends an idempotent request to the current leader, and retries it until it gets a response or the timeout expires.
    /// </summary>
    public async Task<GatewayAnswer> AskLeaderAsync(IRaftRequest request, TimeSpan timeout, CancellationToken aborted)
    {
        if (_stopped.IsCompleted)
        {
            return new GatewayAnswer.Failed(Stopped);
        }

        try
        {
            return new GatewayAnswer.Answered(await _client.Value.RequestAsync<IRaftReply>(request, timeout, aborted));
        }
        catch (RaftRequestException failed)
        {
            return new GatewayAnswer.Failed(failed.Failure);
        }
    }

    /// <summary>Runs a consistency check on the current leader.</summary>
    /// <exception cref="RaftRequestException">The check was rejected or timed out.</exception>
    public Task<ConsistencyCheck> VerifyAsync(ServerId source, CancellationToken aborted) => _stopped.IsCompleted
        ? throw new RaftRequestException(Stopped)
        : _client.Value.VerifyReplicasAsync(source, cancellation: aborted);

    /// <summary>Returns the local node's status, or the reason why it is unavailable.</summary>
    public async Task<(RaftStatus? Status, string? Reason)> StatusAsync(Deadline deadline, CancellationToken aborted)
    {
        if (_stopped.IsCompleted)
        {
            return (null, Stopped.Message);
        }

        var patience = deadline.Remaining;
        try
        {
            return await raft.Ask<object>(new GetStatus(), patience, aborted) switch
            {
                RaftStatus status => (status, null),
                RaftFailure failure => (null, failure.Message),
                var other => (null, $"the node responded with {other.GetType().Name} instead of a status"),
            };
        }
        catch (AskTimeoutException)
        {
            return (null, $"the node did not respond within {patience.TotalSeconds:0} s");
        }
    }

    private async Task<GatewayAnswer> AskAsync(
        IRaftRequest request,
        Deadline deadline,
        Outcome withoutAnswer,
        CancellationToken aborted,
        IPAddress? client = null)
    {
        if (_stopped.IsCompleted)
        {
            return new GatewayAnswer.Failed(Stopped);
        }

        object reply;
        try
        {
            reply = await ClientAsk.AskAsync(system, raft, request, client, deadline.Remaining, aborted);
            if (AsksLeader && reply is NotLeader { LeaderAddress: { } address })
            {
                // NotLeader guarantees that the request was not applied, so resending it cannot cause a duplicate.
                var leader = system.ActorSelection(address + raft.Path.ToStringWithoutAddress());
                reply = await ClientAsk.AskAsync(system, leader, request, client, deadline.Remaining, aborted);
            }
        }
        catch (AskTimeoutException)
        {
            return new GatewayAnswer.Silent(
                withoutAnswer == Outcome.Unknown
                    ? "the request timed out before the command was known to be committed; it may have been, or may yet be"
                    : "the read timed out; try again",
                withoutAnswer,
                TimedOut: true);
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            return new GatewayAnswer.Silent($"failed to send the request to the node: {failure.Message}", withoutAnswer, TimedOut: false);
        }

        return reply switch
        {
            Applied applied => new GatewayAnswer.Carried(applied.Index, applied.Term, Bytes(applied.Result)),
            ReadResult read => new GatewayAnswer.Carried(read.Index, 0, Bytes(read.Result)) { Staleness = read.Staleness },
            RaftFailure failure => new GatewayAnswer.Failed(failure),
            ConfigurationInfo or ConfigurationChanged or LeadershipTransferred or SnapshotTaken
                or SessionRegistered or SessionKeptAlive or SessionClosed
                or ChangesRead or RestoreBegun or RestoreBlockTaken or SnapshotRestored or SnapshotPiece or EntrySkipped =>
                new GatewayAnswer.Answered((IRaftReply)reply),
            _ => new GatewayAnswer.Silent(
                $"the node responded with {reply.GetType().Name}, which is not a valid response to {request.GetType().Name}",
                withoutAnswer,
                TimedOut: false),
        };
    }

    private static ReadOnlyMemory<byte> Bytes(object? result) => result switch
    {
        byte[] bytes => bytes,
        ReadOnlyMemory<byte> bytes => bytes,
        _ => ReadOnlyMemory<byte>.Empty,
    };
}
