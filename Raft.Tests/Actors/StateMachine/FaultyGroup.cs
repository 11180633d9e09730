using Raft.Actors.StateMachine.Replica;
using Raft.TestKit.Groups;
using Raft.TestKit.Journal;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Tests.Actors.StateMachine;

/// <summary>Three simulated servers that count commands, and whose snapshot callbacks fail at named points.</summary>
internal sealed class FaultyGroup
{
    public const int CommandsPerLog = 40;

    private const int CommandBytes = 1000;

    private readonly SimulatedWorld _world = new(1, new Trace(false), []);
    private readonly SimulatedGroup _group;
    private readonly bool _isCanonical;
    private readonly Dictionary<(SimulatedServer Server, string Point), Action> _faults = [];

    public FaultyGroup(bool isDurable, bool isCanonical = true)
    {
        _isCanonical = isCanonical;
        var snapshots = new SnapshotSettings
        {
            TrailingEntries = 0,
            ThresholdBytes = CommandsPerLog * CommandBytes / 4,
            TrailingBytes = CommandBytes,
            MaxLogBytes = CommandsPerLog * CommandBytes,
        };
        var plan = new GroupPlan
        {
            Servers = 3,
            Snapshots = snapshots,
            Configure = static (_, environment) => environment with
            {
                StateDirectory = static () => "simulated",
                Files = new TransientReplicaFiles(static () => Assert.Fail("a state was quarantined")),
            },
        };
        _group = new SimulatedGroup(_world, plan, server => isDurable ? new OnDisk(this, server) : new InMemory(this, server));
        Assert.IsType<Applied>(Apply());
        Run(TimeSpan.FromSeconds(2));
    }

    public SimulatedServer Leader
    {
        get
        {
            _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(30), () => _group.Leader is not null);
            return _group.Leader!;
        }
    }

    public List<SimulatedServer> Followers => _group.Servers.FindAll(server => server != Leader);

    public TimeSpan Now => _world.Elapsed;

    /// <summary>The number of further blocks in each snapshot, so that it exceeds the leader's send window.</summary>
    public int PaddingBlocks { get; init; }

    public int Failures { get; private set; }

    public int OpenViews { get; private set; }

    public void At(SimulatedServer server, string point, Action action) => _faults[(server, point)] = action;

    public void Fail(SimulatedServer server, string point) => At(server, point, () =>
    {
        Failures++;
        throw new IOException($"planted failure at {point}");
    });

    public void Heal() => _faults.Clear();

    public void Kill(SimulatedServer server) => _group.Kill(server);

    public void Start(SimulatedServer server) => _group.Start(server);

    public void Run(TimeSpan time, Func<bool>? until = null) => _world.RunUntil(Now + time, until ?? (static () => false));

    public object? Ask(SimulatedServer server, IRaftRequest request)
    {
        object? response = null;
        _group.Ask(server, request, received => response = received);
        Run(TimeSpan.FromSeconds(2), () => response is not null);
        return response;
    }

    public object? Apply() => Ask(Leader, new Apply(new byte[CommandBytes]));

    /// <summary>Sends commands until the leader refuses one.</summary>
    public Overloaded Fill() =>
        Enumerable.Range(0, 2 * CommandsPerLog).Select(_ => Apply()).OfType<Overloaded>().First();

    public List<RaftStatus> Statuses() => [.. _group.Connected.Select(server => (RaftStatus)Ask(server, new GetStatus())!)];

    public static long CountOn(SimulatedServer server) => ((InMemory)server.StateMachine!).Count;

    private class InMemory(FaultyGroup group, SimulatedServer server) : IStateMachine
    {
        public long Count { get; set; }

        public object? Apply(in Command command) => ++Count;

        public object? Query(object query) => Count;

        public IStateMachineSnapshot TakeSnapshot()
        {
            Pass("take");
            if (group._faults.ContainsKey((server, "null")))
            {
                return null!;
            }

            return group._isCanonical ? new CanonicalView(this, group, Count) : new View(this, group, Count);
        }

        public virtual IStateMachineRestore BeginRestore()
        {
            Pass("begin");
            return new Restore(this, static () => { });
        }

        public void Pass(string point) => group._faults.GetValueOrDefault((server, point))?.Invoke();
    }

    /// <summary>Restores in place, like the guide's example, so that a failed restore leaves an uncommitted change.</summary>
    private sealed class OnDisk(FaultyGroup group, SimulatedServer server) : InMemory(group, server), IDurableStateMachine
    {
        private readonly SimulatedState _disk = server.Disk.State;

        public ReadOnlyMemory<byte> Open(string directory)
        {
            var commit = _disk.Open();
            Count = (long?)commit?.Content ?? 0;
            return commit?.Bookmark ?? default;
        }

        public void Commit(ReadOnlyMemory<byte> bookmark) => _disk.Commit(new StateCommit(bookmark, Count));

        public void Sync() => _disk.Sync();

        public ReadOnlyMemory<byte> Mark()
        {
            Pass("mark");
            return default;
        }

        public override IStateMachineRestore BeginRestore()
        {
            var committed = Count;
            Count = -1;
            Pass("begin");
            return new Restore(this, () => Count = committed);
        }

        public void Dispose()
        {
        }
    }

    private sealed class CanonicalView(InMemory machine, FaultyGroup group, long count)
        : View(machine, group, count), ICanonicalSnapshot;

    private class View : IStateMachineSnapshot
    {
        private readonly InMemory _machine;
        private readonly FaultyGroup _group;
        private readonly long _count;

        public View(InMemory machine, FaultyGroup group, long count)
        {
            _machine = machine;
            _group = group;
            _count = count;
            group.OpenViews++;
        }

        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            _machine.Pass("blocks");
            var padding = Enumerable.Repeat<ReadOnlyMemory<byte>>(new byte[64 * 1024], _group.PaddingBlocks);
            return padding.Append(BitConverter.GetBytes(_count));
        }

        public void Dispose()
        {
            _group.OpenViews--;
            _machine.Pass("view-dispose");
        }
    }

    private sealed class Restore(InMemory machine, Action rollBack) : IStateMachineRestore
    {
        private long _count;
        private bool _isComplete;

        public void Add(ReadOnlyMemory<byte> block)
        {
            machine.Pass("add");
            _count = BitConverter.ToInt64(block.Span);
        }

        public void Check()
        {
        }

        public void Complete()
        {
            machine.Count = _count;
            _isComplete = true;
            machine.Pass("complete");
        }

        public void Dispose()
        {
            machine.Pass("restore-dispose");
            if (!_isComplete)
            {
                rollBack();
            }
        }
    }
}
