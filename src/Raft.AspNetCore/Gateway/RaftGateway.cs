using System.Net;
using Akka.Actor;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol;
using Raft.Actors.Transport;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore.Gateway;

/// <summary>
/// Submits requests from HTTP clients to the local node without retrying them, and reports their outcome. A follower forwards
/// them to the leader or returns the leader's address (<c>raft.apply-on-follower</c>). Only consistency checks
/// and the waiters of locks use a client that tracks the leader.
/// </summary>
internal sealed class RaftGateway(ActorSystem system, string group, IActorRef raft, EndpointSettings settings)
{
    private static readonly ShuttingDown Stopped = new(RaftOutcome.NotDone);

    private readonly ClientAsk _ask = new(system);

    // The actor name must be unique: the application has its own client, and may map its groups at several paths.
    private readonly Lazy<RaftClient> _client = new(() => RaftClient.Start(
        system,
        new RaftClientSettings
        {
            Group = group,
            Contacts = [((ExtendedActorSystem)system).Provider.DefaultAddress.ToString()],
            AttemptTimeout = settings.RequestTimeout,
        },
        $"raft-verify-{group}-{Guid.NewGuid():N}"));

    // Requests that arrive after the node has stopped, while HTTP is draining, fail immediately instead of timing out.
    private readonly Task _stopped = raft.WatchAsync();

    /// <summary>The group's name.</summary>
    public string Group => group;

    /// <summary>
    /// Whether the gateway itself resends a request to the leader, because the node redirects instead of forwarding.
    /// </summary>
    public bool FollowsRedirects { get; init; }

    /// <summary>
    /// Replicates a command and returns its result. It is never retried here, because a retry could apply it twice. A client
    /// that uses a session can retry safely.
    /// </summary>
    public Task<GatewayResponse> WriteAsync(
        byte[] command, CommandSession? session, IPAddress? client, Deadline deadline, CancellationToken aborted) =>
        WriteAsync(new Apply(command) { Session = session }, client, deadline, aborted);

    public async Task<GatewayResponse> WriteAsync(Apply apply, IPAddress? client, Deadline deadline, CancellationToken aborted)
    {
        if (deadline.Remaining == TimeSpan.Zero)
        {
            return new GatewayResponse.NoResponse(
                "the request timed out before the command was sent", RaftOutcome.NotDone, TimedOut: true);
        }

        return await HoldAsync(apply with { TraceParent = Traces.Current }, deadline, RaftOutcome.Unknown, aborted, client);
    }

    /// <summary>Queries the state machine.</summary>
    public Task<GatewayResponse> ReadAsync(Read read, IPAddress? client, Deadline deadline, CancellationToken aborted) =>
        HoldAsync(
            read with { MayBeForwarded = settings.WritesOnFollower == WritesOnFollower.Forward }, deadline, RaftOutcome.NotDone,
            aborted, client);

    /// <summary>Sends a request that changes the group. A timeout has an unknown outcome.</summary>
    public Task<GatewayResponse> AdministerAsync(IRaftRequest request, Deadline deadline, CancellationToken aborted) =>
        AskAsync(request, deadline, RaftOutcome.Unknown, aborted);

    /// <summary>Sends a request that the local node handles in any role. A timeout is reported as not done.</summary>
    public Task<GatewayResponse> AskLocalAsync(IRaftRequest request, Deadline deadline, CancellationToken aborted) =>
        AskAsync(request, deadline, RaftOutcome.NotDone, aborted);

    /// <summary>Runs a consistency check on the current leader.</summary>
    /// <exception cref="RaftRequestException">The check was rejected or timed out.</exception>
    public Task<ConsistencyCheck> VerifyAsync(ServerId source, CancellationToken aborted) => _stopped.IsCompleted
        ? throw new RaftRequestException(Stopped)
        : _client.Value.VerifyReplicasAsync(source, cancellationToken: aborted);

    /// <inheritdoc cref="RaftClient.PollLeaderAsync"/>
    public Task<ChangesRead> PollLeaderAsync(long after, byte[] prefix, CancellationToken aborted) =>
        _stopped.IsCompleted ? throw new RaftRequestException(Stopped) : _client.Value.PollLeaderAsync(after, prefix, aborted);

    /// <summary>Returns the local node's status, or the reason why it is unavailable.</summary>
    public async Task<(RaftStatus? Status, string? Reason)> StatusAsync(Deadline deadline, CancellationToken aborted)
    {
        if (_stopped.IsCompleted)
        {
            return (null, Stopped.Message);
        }

        var timeout = deadline.Remaining;
        try
        {
            return await raft.AskRemoteAsync(new GetStatus(), timeout, aborted) switch
            {
                RaftStatus status => (status, null),
                RaftFailure failure => (null, failure.Message),
                var other => (null, $"the node responded with {other.GetType().Name} instead of a status"),
            };
        }
        catch (AskTimeoutException)
        {
            return (null, $"the node did not respond within {timeout.TotalSeconds:0} s");
        }
    }

    /// <summary>
    /// Repeats a request that a change of leader has certainly not done. The request stays within its connection's and its body's
    /// limits meanwhile. After <see cref="EndpointSettings.MaxHold"/>, the client is better off at another server.
    /// </summary>
    private async Task<GatewayResponse> HoldAsync(
        IRaftRequest request, Deadline deadline, RaftOutcome outcomeOnTimeout, CancellationToken aborted,
        IPAddress? client = null)
    {
        var hold = Deadline.After(deadline.Remaining / 2).AtMost(settings.MaxHold);
        for (var attempt = 1; ; attempt++)
        {
            var response = await AskAsync(request, deadline, outcomeOnTimeout, aborted, client);
            if (response is not GatewayResponse.Failed { Failure: var failure } || !IsLeaderChange(failure)
                || hold.Remaining == TimeSpan.Zero || _stopped.IsCompleted)
            {
                return response;
            }

            // A planned transfer takes some milliseconds, and an election some hundreds.
            await Task.Delay(Math.Clamp(attempt * attempt / 16, 2, 100), aborted);
        }
    }

    private bool IsLeaderChange(RaftFailure failure) => failure switch
    {
        { Outcome: not RaftOutcome.NotDone } => false,
        NotLeader { LeaderId.IsNone: false } => settings.WritesOnFollower == WritesOnFollower.Forward,
        _ => failure is NotLeader or ShuttingDown or LeadershipTransferInProgress or LeadershipLost or LeaderGone,
    };

    private async Task<GatewayResponse> AskAsync(
        IRaftRequest request,
        Deadline deadline,
        RaftOutcome outcomeOnTimeout,
        CancellationToken aborted,
        IPAddress? client = null)
    {
        if (_stopped.IsCompleted)
        {
            return new GatewayResponse.Failed(Stopped);
        }

        object reply;
        try
        {
            reply = await _ask.AskAsync(raft, request, client, deadline.Remaining, aborted);
            if (FollowsRedirects && reply is NotLeader { LeaderAddress: { } address })
            {
                // NotLeader guarantees that the request was not applied, so resending it cannot cause a duplicate.
                var leader = Remoting.Of(system).Select(address + raft.Path.ToStringWithoutAddress());
                reply = await _ask.AskAsync(leader, request, client, deadline.Remaining, aborted);
            }
        }
        catch (AskTimeoutException)
        {
            return new GatewayResponse.NoResponse(
                outcomeOnTimeout == RaftOutcome.Unknown
                    ? "the request timed out before the command was known to be committed; it may have been, or may yet be"
                    : "the read timed out; try again",
                outcomeOnTimeout,
                TimedOut: true);
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            return new GatewayResponse.NoResponse(
                $"failed to send the request to the node: {failure.Message}", outcomeOnTimeout, TimedOut: false);
        }

        return reply switch
        {
            Applied applied => new GatewayResponse.Completed(applied.Index, applied.Term, Bytes(applied.Result)),
            ReadResult read =>
                new GatewayResponse.Completed(read.Revision, 0, Bytes(read.Result)) { Staleness = read.Staleness },
            RaftFailure failure => new GatewayResponse.Failed(failure),
            ConfigurationInfo or ConfigurationChanged or LeadershipTransferred or SnapshotTaken
                or SessionRegistered or SessionKeptAlive or SessionClosed or ChangesRead or EntrySkipped =>
                new GatewayResponse.Replied((IRaftReply)reply),
            _ => new GatewayResponse.NoResponse(
                $"the node responded with {reply.GetType().Name}, which is not a valid response to {request.GetType().Name}",
                outcomeOnTimeout,
                TimedOut: false),
        };
    }

    /// <summary>Returns a state machine's result as bytes; empty if it is not bytes.</summary>
    public static ReadOnlyMemory<byte> Bytes(object? result) => result switch
    {
        byte[] bytes => bytes,
        ReadOnlyMemory<byte> bytes => bytes,
        _ => ReadOnlyMemory<byte>.Empty,
    };
}
