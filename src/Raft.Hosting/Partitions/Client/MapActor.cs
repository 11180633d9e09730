using Akka.Event;
using Raft.Actors.Client;
using Raft.Actors.Dispatch;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Client;

/// <summary>An actor that knows the map, and asks its groups. Each answer comes back as a step of this actor.</summary>
internal abstract class MapActor(GroupAccess groups) : UntypedActor, IWithTimers
{
    private readonly Dictionary<int, GroupClient> _clients = [];
    private readonly Random _random = new(groups.Seed);

    // The clients read their contacts from it.
    private volatile PartitionMap _map = new();
    private int _lastClient;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The newest map that this actor has seen.</summary>
    protected PartitionMap Map => _map;

    /// <summary>The identity of that map; null before the first one.</summary>
    protected string? Identity => Map.Identity.Length > 0 ? Map.Identity : null;

    protected GroupAccess Groups => groups;

    protected string Name => groups.Client.Group;

    protected ILoggingAdapter Log { get; } = Context.GetLogger();

    /// <summary>This actor's name in the addresses of its questions.</summary>
    protected ActorPath Asker { get; } = AnswerRef.NameClient(Context.Self, "partitions");

    protected static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    private ReadMap Known => new(Map.Generation) { Identity = Identity };

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Answered { Question: Question question } answered when question.Asker == this:
                question.Then(answered.Answer);
                break;
            case Due due:
                due.Step();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Does a step later. It replaces the timer with the same key.</summary>
    protected void After(TimeSpan pause, object key, Action step) => Timers.StartSingleTimer(key, new Due(step), pause);

    /// <summary>Asks a group. The answer comes once: the request's own, or a <see cref="RaftFailure"/>.</summary>
    protected void Ask(int partition, ClientRequest request, Action<object> then)
    {
        if (!_clients.TryGetValue(partition, out var client))
        {
            _clients[partition] = client = StartClient(partition);
        }

        client.Open++;
        client.Actor.Tell(request, new AnswerRef(Self, new Question(this, OnAnswer), Asker));

        void OnAnswer(object answer)
        {
            client.Open--;
            StopIfRetired(client);
            then(answer);
        }
    }

    /// <summary>Asks one server, one time. The answer comes once too.</summary>
    protected void AskOnce(int partition, string address, IRaftRequest request, Action<object> then)
    {
        var key = new object();
        AnswerRef? answers = null;
        answers = new AnswerRef(Self, new Question(this, OnAnswer), Asker);
        After(groups.Client.Timeout, key, () => OnAnswer(new DeadlinePassed(Outcome.Unknown, 1, $"{address} has not answered")));
        groups.Resolve(partition, address).Tell(request, answers);

        void OnAnswer(object answer)
        {
            if (answers is not null)
            {
                answers.Close();
                answers = null;
                Timers.Cancel(key);
                then(answer);
            }
        }
    }

    protected void Command(int partition, PartitionCommand command, Action<StepAnswer> then, Action<string> failed) =>
        AskFor(partition, new Apply(PartitionJson.Write(command)), then, failed);

    protected void Query<T>(int partition, PartitionQuery query, Action<T> then, Action<string> failed)
        where T : class =>
        AskFor(partition, new Read(PartitionJson.Write(query)), then, failed);

    /// <summary>Afterwards <see cref="Map"/> has the change, or what has made it outdated.</summary>
    protected void Change(MapCommand command, Action then, Action<string> failed) =>
        AskFor<MapAnswer>(Partition.OfMap, new Apply(PartitionJson.Write(command)), answer => Learn(answer, then), failed);

    /// <summary>Afterwards <see cref="Map"/> has all changes that were done before.</summary>
    protected void Refresh(Action then, Action<string> failed)
    {
        // The read is linearizable, so its result replaces whatever was known before it began, even a higher generation.
        var known = Known;
        AskFor<MapAnswer>(
            Partition.OfMap, new Read(PartitionJson.Write(known)), answer => Learn(answer, then, Known == known), failed);
    }

    private void AskFor<T>(int partition, IRaftRequest request, Action<T> then, Action<string> failed)
        where T : class => Ask(partition, new ClientRequest(request) { IsIdempotent = true }, answer =>
        {
            if (PartitionJson.TryRead<T>((answer as Applied)?.Result ?? (answer as ReadResult)?.Result) is { } result)
            {
                then(result);
            }
            else
            {
                var reason = (answer as RaftFailure)?.Message ?? "it is no group of a partitioned state";
                failed($"group '{Partition.GroupOf(Name, partition)}': {reason}");
            }
        });

    private void Learn(MapAnswer answer, Action then, bool isLatest = false)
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
                // The new state reuses the ids, and a partition of the old state may still have a leader.
                client.IsRetired = isOtherState || IsRetired(client.Partition);
                if (isOtherState)
                {
                    _clients.Remove(client.Partition);
                }

                StopIfRetired(client);
            }
        }

        then();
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

    // After a restart, the steps of the instance before must not run.
    private sealed record Question(MapActor Asker, Action<object> Then);

    private sealed record Due(Action Step) : INoSerializationVerificationNeeded;
}
