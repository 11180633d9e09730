using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Dispatch;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Client;

/// <summary>
/// The base class of actors that cache the partition map and send requests to its groups. Each request carries a step: an
/// immutable continuation value. The step is passed back exactly once, to <see cref="OnResult"/> or <see cref="OnFailure"/>.
/// </summary>
internal abstract class MapActor(GroupAccess groups) : UntypedActor, IWithTimers
{
    private readonly Dictionary<int, GroupClient> _clients = [];
    private readonly Dictionary<DirectRequest, AnswerRef> _direct = [];
    private readonly Random _random = new(groups.Seed);

    // Volatile, because the child client actors read their contacts from it.
    private volatile PartitionMap _map = new();
    private int _lastClient;
    private long _lastDirect;

    private enum ResultKind
    {
        Any,
        Step,
        Members,
        Piece,
        Map,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The newest map that this actor has seen.</summary>
    protected PartitionMap Map => _map;

    /// <summary>The identity of the cached map; null until a map has been read.</summary>
    protected string? Identity => Map.Identity.Length > 0 ? Map.Identity : null;

    protected GroupAccess Groups => groups;

    protected string Name => groups.Client.Group;

    protected ILoggingAdapter Log { get; } = Context.GetLogger();

    /// <summary>This actor's name in the reply addresses of its requests.</summary>
    protected ActorPath Asker { get; } = AnswerRef.NameClient(Context.Self, "partitions");

    protected static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    private ReadMap Known => new(Map.Generation) { Identity = Identity };

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Answered { Question: GroupRequest request } answered when request.Asker == this:
                request.Client.Open--;
                StopIfRetired(request.Client);
                OnResponse(request, answered.Answer);
                break;
            case Answered { Question: DirectRequest request } answered when request.Asker == this:
                Complete(request, answered.Answer);
                break;
            case DirectRequest late:
                Complete(late, new DeadlinePassed(Outcome.Unknown, 1, $"{late.Address} did not respond"));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Continues a step with the result of its request.</summary>
    protected abstract void OnResult(object step, object result);

    /// <summary>Continues a step whose command, query, change or refresh has failed.</summary>
    protected abstract void OnFailure(object step, string reason);

    /// <summary>Sends a request to a group. The result is the request's own response, or a <see cref="RaftFailure"/>.</summary>
    protected void Ask(int partition, ClientRequest request, object step) => Send(partition, request, step, ResultKind.Any);

    /// <summary>Sends a request to one server, without retries. The result is as for <see cref="Ask"/>.</summary>
    protected void AskOnce(int partition, string address, IRaftRequest request, object step)
    {
        var direct = new DirectRequest(this, ++_lastDirect, address, step);
        var responses = _direct[direct] = new AnswerRef(Self, direct, Asker);
        Timers.StartSingleTimer(direct, direct, groups.Client.Timeout);
        groups.Resolve(partition, address).Tell(request, responses);
    }

    /// <summary>Applies a command to a partition. The result is a <see cref="StepAnswer"/>.</summary>
    protected void Command(int partition, PartitionCommand command, object step) =>
        SendIdempotent(partition, new Apply(PartitionJson.Write(command)), step, ResultKind.Step);

    /// <summary>Reads a partition's <see cref="Members"/>, or a <see cref="Piece"/> of its moving slots.</summary>
    protected void Query(int partition, PartitionQuery query, object step) => SendIdempotent(
        partition, new Read(PartitionJson.Write(query)), step, query is ReadPiece ? ResultKind.Piece : ResultKind.Members);

    /// <summary>
    /// Applies a command to the map. When the step continues, <see cref="Map"/> contains the change, or the newer state that
    /// made it obsolete.
    /// </summary>
    protected void Change(MapCommand command, object step) =>
        SendIdempotent(Partition.OfMap, new Apply(PartitionJson.Write(command)), step, ResultKind.Map);

    /// <summary>
    /// Reads the map. When the step continues, <see cref="Map"/> reflects all changes that completed before this call.
    /// </summary>
    protected void Refresh(object step) =>
        SendIdempotent(Partition.OfMap, new Read(PartitionJson.Write(Known)), step, ResultKind.Map, Known);

    private void SendIdempotent(int partition, IRaftRequest request, object step, ResultKind kind, ReadMap? known = null) =>
        Send(partition, new ClientRequest(request) { IsIdempotent = true }, step, kind, known);

    private void Send(int partition, ClientRequest request, object step, ResultKind kind, ReadMap? known = null)
    {
        if (!_clients.TryGetValue(partition, out var client))
        {
            _clients[partition] = client = StartClient(partition);
        }

        client.Open++;
        client.Actor.Tell(request, new AnswerRef(Self, new GroupRequest(this, client, step, kind, known), Asker));
    }

    private void Complete(DirectRequest request, object response)
    {
        if (_direct.Remove(request, out var responses))
        {
            responses.Close();
            Timers.Cancel(request);
            OnResult(request.Step, response);
        }
    }

    private void OnResponse(GroupRequest request, object response)
    {
        var bytes = (response as Applied)?.Result ?? (response as ReadResult)?.Result;
        var result = request.Kind switch
        {
            ResultKind.Step => PartitionJson.TryRead<StepAnswer>(bytes),
            ResultKind.Members => PartitionJson.TryRead<Members>(bytes),
            ResultKind.Piece => PartitionJson.TryRead<Piece>(bytes),
            ResultKind.Map => PartitionJson.TryRead<MapAnswer>(bytes),
            _ => response,
        };
        if (result is null)
        {
            var reason = (response as RaftFailure)?.Message ?? "it is not part of a partitioned group";
            OnFailure(request.Step, $"group '{Partition.GroupOf(Name, request.Client.Partition)}': {reason}");
            return;
        }

        if (result is MapAnswer map)
        {
            // A read is linearizable, so its result replaces any map cached before it began, even one with a higher
            // generation.
            Learn(map, isLatest: request.Known == Known);
        }

        OnResult(request.Step, result);
    }

    private void Learn(MapAnswer answer, bool isLatest)
    {
        if (answer.Map is { } map && (isLatest || map.Generation > Map.Generation || Known.IsOtherState(map)))
        {
            var isOtherState = Known.IsOtherState(map);
            if (isOtherState)
            {
                Log.Warning(
                    "The map of {State} was bootstrapped again: its identity changed from {Old} to {New}",
                    Name, Map.Identity, map.Identity);
            }

            _map = map;
            foreach (var client in _clients.Values.Where(static client => client.Partition != Partition.OfMap).ToList())
            {
                // A re-bootstrapped map reuses partition IDs, and a partition of the old map may still have a leader, so drop
                // the old clients.
                client.IsRetired = isOtherState || IsRetired(client.Partition);
                if (isOtherState)
                {
                    _clients.Remove(client.Partition);
                }

                StopIfRetired(client);
            }
        }
    }

    private bool IsRetired(int partition) => partition != Partition.OfMap && Map.Find(partition) is null;

    private GroupClient StartClient(int partition)
    {
        var settings = groups.Client with { Group = Partition.GroupOf(Name, partition) };
        Func<ImmutableArray<string>>? replicas = partition == Partition.OfMap ? null : () => ReplicasOf(Map, partition);
        var props = RaftClientActor.Props(settings, address => groups.Resolve(partition, address), _random.Next(), replicas);
        var actor = Context.ActorOf(props.WithDispatcher(Context.Props.Dispatcher), $"client-{++_lastClient}");
        return new GroupClient(partition, actor) { IsRetired = IsRetired(partition) };
    }

    private static ImmutableArray<string> ReplicasOf(PartitionMap map, int partition) =>
        map.AddressesOf(map.Find(partition)?.Replicas ?? []);

    private void StopIfRetired(GroupClient client)
    {
        if (client is { IsRetired: true, Open: 0 })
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
        public int Open { get; set; }

        public bool IsRetired { get; set; }
    }

    // Both requests record the actor instance that sent them, so that a restarted actor ignores the steps of its predecessor.
    private sealed record GroupRequest(MapActor Asker, GroupClient Client, object Step, ResultKind Kind, ReadMap? Known);

    private sealed record DirectRequest(MapActor Asker, long Number, string Address, object Step)
        : INoSerializationVerificationNeeded;
}
