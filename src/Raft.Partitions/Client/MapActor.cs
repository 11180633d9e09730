using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;
using Raft.Partitions.Messages;

namespace Raft.Partitions.Client;

/// <summary>
/// The base class of actors that cache the partition map and send requests to the map's group and to the partitions. Each
/// request carries a step: an immutable continuation value. The step is passed back exactly once, to <see cref="OnResult"/>
/// or <see cref="OnFailure"/>.
/// </summary>
internal abstract class MapActor(GroupAccess groups) : UntypedActor, IWithTimers
{
    private readonly Dictionary<int, GroupClient> _clients = [];
    private readonly Dictionary<DirectRequest, ResponseRef> _direct = [];
    private readonly Random _random = new(groups.Seed);

    // Volatile, because the child client actors read their contact addresses from the map on other threads.
    private volatile PartitionMap _map = new();
    private int _lastClient;
    private long _lastDirect;

    private enum ResultKind
    {
        Any,
        Step,
        Members,
        Chunk,
        Map,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The newest partition map that this actor has received.</summary>
    protected PartitionMap Map => _map;

    /// <summary>
    /// The identity of the Raft group that the cached partition map came from; null until a map has been read.
    /// </summary>
    protected string? Identity => Map.Identity.Length > 0 ? Map.Identity : null;

    protected GroupAccess Groups => groups;

    protected string Name => groups.Client.Group;

    protected ILoggingAdapter Log { get; } = Context.GetLogger();

    /// <summary>This actor's name in the reply addresses of its requests.</summary>
    protected ActorPath ReplyPath { get; } = ResponseRef.GetClientPath(Context.Self, "partitions");

    protected static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    private ReadMap ConditionalRead => new(Map.Generation) { Identity = Identity };

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReplyReceived { Request: GroupRequest request } reply when request.Requester == this:
                request.Client.PendingRequests--;
                StopIfRetired(request.Client);
                OnResponse(request, reply.Response);
                break;
            case ReplyReceived { Request: DirectRequest request } reply when request.Requester == this:
                Complete(request, reply.Response);
                break;
            case DirectRequest timedOut:
                Complete(timedOut, new DeadlineExceeded(RaftOutcome.Unknown, 1, $"{timedOut.Address} did not respond"));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Handles the result of a request. The step is the continuation value that was passed with the request.
    /// </summary>
    protected abstract void OnResult(object step, object result);

    /// <summary>
    /// Handles the failure of a <see cref="Command"/>, <see cref="Query"/>, <see cref="Change"/> or <see cref="Refresh"/>
    /// call. The step is the continuation value that was passed to it.
    /// </summary>
    protected abstract void OnFailure(object step, string reason);

    /// <summary>
    /// Sends a request to a partition or to the map's group. <see cref="OnResult"/> receives the undecoded response, or a
    /// <see cref="RaftFailure"/>.
    /// </summary>
    protected void Ask(int partition, ClientRequest request, object step) => Send(partition, request, step, ResultKind.Any);

    /// <summary>Sends a request to one server, without retries. The result is as for <see cref="Ask"/>.</summary>
    protected void AskOnce(int partition, string address, IRaftRequest request, object step)
    {
        var direct = new DirectRequest(this, ++_lastDirect, address, step);
        var replyRef = _direct[direct] = new ResponseRef(Self, direct, ReplyPath);
        Timers.StartSingleTimer(direct, direct, groups.Client.Timeout);
        groups.Resolve(partition, address).Tell(request, replyRef);
    }

    /// <summary>Applies a command to a partition. The result is a <see cref="StepResult"/>.</summary>
    protected void Command(int partition, PartitionCommand command, object step) =>
        SendIdempotent(partition, new Apply(PartitionJson.Write(command)), step, ResultKind.Step);

    /// <summary>Runs a query on a partition. The result's type depends on the query.</summary>
    protected void Query(int partition, PartitionQuery query, object step) => SendIdempotent(
        partition, new Read(PartitionJson.Write(query)), step,
        query switch { ReadSlotChunk => ResultKind.Chunk, CheckSlotCopy => ResultKind.Step, _ => ResultKind.Members });

    /// <summary>
    /// Applies a command to the partition map. By the time <see cref="OnResult"/> is called, <see cref="Map"/> contains the
    /// change, or a newer state that made it obsolete.
    /// </summary>
    protected void Change(MapCommand command, object step) =>
        SendIdempotent(Partition.MapId, new Apply(PartitionJson.Write(command)), step, ResultKind.Map);

    /// <summary>
    /// Reads the partition map linearizably. By the time <see cref="OnResult"/> is called, <see cref="Map"/> reflects all
    /// changes that completed before this call.
    /// </summary>
    protected void Refresh(object step) =>
        SendIdempotent(Partition.MapId, new Read(PartitionJson.Write(ConditionalRead)), step, ResultKind.Map, ConditionalRead);

    private void SendIdempotent(
        int partition, IRaftRequest request, object step, ResultKind kind, ReadMap? conditionalRead = null) =>
        Send(partition, new ClientRequest(request) { IsIdempotent = true }, step, kind, conditionalRead);

    private void Send(int partition, ClientRequest request, object step, ResultKind kind, ReadMap? conditionalRead = null)
    {
        if (!_clients.TryGetValue(partition, out var client))
        {
            _clients[partition] = client = StartClient(partition);
        }

        client.PendingRequests++;
        client.Actor.Tell(request, new ResponseRef(Self, new GroupRequest(this, client, step, kind, conditionalRead), ReplyPath));
    }

    private void Complete(DirectRequest request, object response)
    {
        if (_direct.Remove(request, out var replyRef))
        {
            replyRef.Close();
            Timers.Cancel(request);
            OnResult(request.Step, response);
        }
    }

    private void OnResponse(GroupRequest request, object response)
    {
        var bytes = (response as Applied)?.Result ?? (response as ReadResult)?.Result;
        var result = request.Kind switch
        {
            ResultKind.Step => PartitionJson.TryRead<StepResult>(bytes),
            ResultKind.Members => PartitionJson.TryRead<Members>(bytes),
            ResultKind.Chunk => PartitionJson.TryRead<SlotChunk>(bytes),
            ResultKind.Map => PartitionJson.TryRead<MapResult>(bytes),
            _ => response,
        };
        if (result is null)
        {
            var reason = (response as RaftFailure)?.Message ?? "it is not part of a partitioned group";
            OnFailure(request.Step, $"group '{Partition.GroupOf(Name, request.Client.Partition)}': {reason}");
            return;
        }

        if (result is MapResult map)
        {
            // A read is linearizable, so its result replaces any map cached before it began, even one with a higher
            // generation.
            UpdateMap(map, isLatest: request.ConditionalRead == ConditionalRead);
        }

        OnResult(request.Step, result);
    }

    private void UpdateMap(MapResult response, bool isLatest)
    {
        if (response.Map is { } map && (isLatest || map.Generation > Map.Generation || ConditionalRead.IsOtherIncarnation(map)))
        {
            var isOtherIncarnation = ConditionalRead.IsOtherIncarnation(map);
            if (isOtherIncarnation)
            {
                Log.Warning(
                    "The map of {Group} was bootstrapped again: its identity changed from {OldIdentity} to {NewIdentity}",
                    Name, Map.Identity, map.Identity);
            }

            _map = map;
            foreach (var client in _clients.Values.Where(static client => client.Partition != Partition.MapId).ToList())
            {
                // A re-bootstrapped map reuses partition IDs, and a partition of the old map may still have a leader, so drop
                // the old clients.
                client.IsRetired = isOtherIncarnation || IsRetired(client.Partition);
                if (isOtherIncarnation)
                {
                    _clients.Remove(client.Partition);
                }

                StopIfRetired(client);
            }
        }
    }

    private bool IsRetired(int partition) => partition != Partition.MapId && Map.Find(partition) is null;

    private GroupClient StartClient(int partition)
    {
        var settings = groups.Client with { Group = Partition.GroupOf(Name, partition) };
        Func<ImmutableArray<string>>? replicas = partition == Partition.MapId ? null : () => ReplicasOf(Map, partition);
        var props = RaftClientActor.Props(settings, address => groups.Resolve(partition, address), _random.Next(), replicas);
        var actor = Context.ActorOf(props.WithDispatcher(Context.Props.Dispatcher), $"client-{++_lastClient}");
        return new GroupClient(partition, actor) { IsRetired = IsRetired(partition) };
    }

    private static ImmutableArray<string> ReplicasOf(PartitionMap map, int partition) =>
        map.AddressesOf(map.Find(partition)?.Replicas ?? []);

    private void StopIfRetired(GroupClient client)
    {
        if (client is { IsRetired: true, PendingRequests: 0 })
        {
            if (ReferenceEquals(_clients.GetValueOrDefault(client.Partition), client))
            {
                _clients.Remove(client.Partition);
            }

            Context.Stop(client.Actor);
        }
    }

    private sealed record GroupClient(int Partition, IActorRef Actor)
    {
        public int PendingRequests { get; set; }

        public bool IsRetired { get; set; }
    }

    // Both request types record the actor instance that sent them, so that a restarted actor ignores responses to its
    // predecessor's requests.
    private sealed record GroupRequest(
        MapActor Requester, GroupClient Client, object Step, ResultKind Kind, ReadMap? ConditionalRead);

    private sealed record DirectRequest(MapActor Requester, long Number, string Address, object Step)
        : INoSerializationVerificationNeeded;
}
