using Raft.Actors.Protocol.Serialization;
using Raft.Partitions;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.TestKit.Network;
using Raft.TestKit.World;
using Raft.Tests.Actors.Client;

namespace Raft.Tests.Partitions;

/// <summary>Tests the router with a partition that leaves the map while a request waits for it.</summary>
public sealed class RetiredPartitionTests
{
    private const string Server = "akka.tcp://raft@n:1";

    private readonly SimulatedWorld _world = new(1, new Trace(keepsText: false));
    private int _owner = 1;
    private IActorRef? _waitingClient;
    private object? _response;
    private Action? _onRetired;

    [Fact]
    public void Query_moves_to_the_new_owner_of_its_slot()
    {
        SendAndRetire(new Read("report"));

        Assert.Equal("result", Assert.IsType<ReadResult>(_response).Result);
    }

    [Fact]
    public void Late_response_to_a_command_has_an_unknown_outcome()
    {
        SendAndRetire(new Apply("command"));

        _waitingClient!.Tell(new Applied(1, 1, "result"));
        _world.RunUntil(TimeSpan.FromSeconds(16));

        var failure = Assert.IsType<Unavailable>(_response);
        Assert.Equal(RaftOutcome.Unknown, failure.Outcome);
        Assert.Contains("no longer gives it any slots", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Late_result_of_a_query_is_not_passed_on()
    {
        _onRetired = () => _waitingClient!.Tell(new ReadResult(1, "stale"));

        SendAndRetire(new Read("report"));

        var failure = Assert.IsType<Unavailable>(_response);
        Assert.Equal(RaftOutcome.NotDone, failure.Outcome);
        Assert.Contains("no longer gives it any slots", failure.Message, StringComparison.Ordinal);
    }

    private void SendAndRetire(IRaftRequest request)
    {
        var settings = new RaftClientSettings { Group = "stock", Contacts = [Server] };
        var groups = new GroupAccess(settings, (partition, _) => Connect(partition), 1);
        var codec = RaftSerialization.CodecOf(_world.System);
        _world.Register(new Incarnation("application", 1, TimeSpan.Zero));
        var router = _world.System.ActorOf(Props.Create(() => new RouterActor(groups, codec)), "application");
        var caller = new CallbackActorRef(_world, router.Path, (received, _) => _response = received);
        router.Tell(new SlotRequest(0, new ClientRequest(request, TimeSpan.FromMinutes(2))), caller);
        _world.RunUntil(TimeSpan.FromSeconds(3));
        Assert.Null(_response);

        _owner = 2;
        _world.RunUntil(TimeSpan.FromSeconds(15));
    }

    private CallbackActorRef Connect(int partition) => new(_world, new RootActorPath(Address.Parse(Server)), (request, sender) =>
    {
        if (request is RegisterSession)
        {
            sender?.Tell(new SessionRegistered(1, TimeSpan.FromHours(1), MaxResults: 256));
        }
        else if (request is Apply or Read && partition == 1)
        {
            _waitingClient = sender;
        }
        else if (request is not Read)
        {
            sender?.Tell(Statuses.Of("n", RaftRole.Leader, 1));
        }
        else if (partition == Partition.MapId)
        {
            sender?.Tell(new ReadResult(1, PartitionJson.Write(new MapResult(CreateMap()))));
            if (_owner == 2 && _onRetired is not null)
            {
                _world.Schedule(TimeSpan.FromMilliseconds(1), null, _onRetired);
            }
        }
        else if (partition == 2)
        {
            sender?.Tell(new ReadResult(1, "result"));
        }
    });

    private PartitionMap CreateMap() => new()
    {
        Identity = "map",
        Generation = _owner,
        Servers = [new PartitionServer("n", Server)],
        Partitions = [new Partition(_owner) { Replicas = ["n"], IsBootstrapped = true }],
        Owners = [.. Enumerable.Repeat(_owner, Slots.Count)],
    };
}
