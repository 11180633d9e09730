using Raft.Actors.Protocol.Serialization;
using Raft.Partitions;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.TestKit.Network;
using Raft.TestKit.World;
using Raft.Tests.Actors.Client;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Partitions;

/// <summary>
/// Tests the router against a model of two partitions, in which a leader may be deposed with a command in its log, the slot
/// freezes and moves, and a forced recovery commits what the deposed leaders had.
/// </summary>
public sealed class RefusedRetryTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Command_is_applied_at_most_once_and_never_after_it_was_reported_as_not_done()
    {
        var runs = Enumerable.Range(0, 200).Select(static seed => new Model(seed).Run()).ToList();

        Assert.DoesNotContain(runs, static run => run.Applications > 1);
        Assert.DoesNotContain(runs, static run => run is { Outcome: RaftOutcome.NotDone, Applications: > 0 });
        Assert.DoesNotContain(runs, static run => run is { Outcome: RaftOutcome.Unknown, WasDeposed: false });
        Assert.Contains(runs, static run => run is { Outcome: RaftOutcome.Done, WasDeposed: true });
        Assert.Contains(runs, static run => run.Outcome == RaftOutcome.NotDone);
    }

    private sealed record Result(int Seed, RaftOutcome? Outcome, int Applications, bool WasDeposed);

    private sealed class Model(int seed)
    {
        private const string Server = "akka.tcp://raft@n:1";

        private readonly SimulatedWorld _world = new((ulong)seed, new Trace(keepsText: false));
        private readonly Random _random = new(seed);
        private readonly long[] _sessions = [0, 100, 200];
        private int _owner = 1;
        private long _generation = 1;
        private long _lastRecovery;
        private bool _isFrozen;
        private bool _wasDeposed;
        private bool _hasUncommittedAttempt;
        private int _applications;

        public Result Run()
        {
            var settings = new RaftClientSettings { Group = "stock", Contacts = [Server] };
            var groups = new GroupAccess(settings, (partition, _) => Connect(partition), seed);
            var codec = RaftSerialization.CodecOf(_world.System);
            _world.Register(new Incarnation("application", 1, TimeSpan.Zero));
            var router = _world.System.ActorOf(Props.Create(() => new RouterActor(groups, codec)), "application");
            RaftOutcome? outcome = null;
            var caller = new CallbackActorRef(
                _world, router.Path, (response, _) => outcome = (response as RaftFailure)?.Outcome ?? RaftOutcome.Done);
            _isFrozen = _random.Next(4) == 0;
            router.Tell(new SlotRequest(0, new ClientRequest(new Apply("add"), TimeSpan.FromSeconds(3))), caller);
            for (var step = 0; step < 3; step++)
            {
                _world.RunUntil(_world.Elapsed + TimeSpan.FromMilliseconds(_random.Next(3) * _random.Next(2000)));
                Disturb();
            }

            _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(4));
            Assert.NotNull(outcome);
            return new Result(seed, outcome, _applications, _wasDeposed);
        }

        private void Disturb()
        {
            _generation++;
            _isFrozen = false;
            if (_random.Next(2) == 0)
            {
                // The new owner's copy is final, whatever a recovery of the old one commits.
                _owner = 3 - _owner;
                _hasUncommittedAttempt = false;
            }
            else if (_hasUncommittedAttempt)
            {
                // The deposed leader's log replaces all that the partition did since.
                _lastRecovery = _generation;
                _sessions[_owner]++;
                _applications = 1;
                _hasUncommittedAttempt = false;
            }
        }

        private CallbackActorRef Connect(int partition) => new(
            _world, new RootActorPath(Address.Parse(Server)), (request, sender) => sender?.Tell(Respond(partition, request)));

        private object Respond(int partition, object request) => request switch
        {
            Read => new ReadResult(1, PartitionJson.Write(new MapResult(CreateMap()))),
            RegisterSession => new SessionRegistered(_sessions[partition], TimeSpan.FromMinutes(1), MaxResults: 100),
            Apply { Session.SessionId: var session } when session != _sessions[partition] => new SessionExpired(session),
            Apply when _isFrozen || partition != _owner => new Applied(1, 1, SlotEnvelope.Refusal),
            Apply => Append(),
            _ => Statuses.Of("n", RaftRole.Leader, 1),
        };

        private object Append()
        {
            if (_wasDeposed)
            {
                return new Applied(1, 1, ++_applications);
            }

            _wasDeposed = true;
            _hasUncommittedAttempt = true;
            _isFrozen = true;
            return new LeadershipLost(1, 1);
        }

        private PartitionMap CreateMap() => new()
        {
            Identity = "map",
            Generation = _generation,
            LastRecovery = _lastRecovery,
            Servers = [new PartitionServer("n", Server)],
            Partitions = [.. Enumerable.Range(1, 2).Select(id => new Partition(id) { Replicas = ["n"], IsBootstrapped = true })],
            Owners = [.. Enumerable.Repeat(_owner, Slots.Count)],
        };
    }
}
