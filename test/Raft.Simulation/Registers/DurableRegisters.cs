using Raft.Persistence;
using Raft.Simulation.Entities;
using Raft.TestKit.Journal;

namespace Raft.Simulation.Registers;

/// <summary>
/// A durable state machine of registers and entities. It checks that the library honours the
/// <see cref="IDurableStateMachine"/> contract.
/// </summary>
/// <param name="machine">The uncommitted state.</param>
/// <param name="disk">The committed states.</param>
/// <param name="fails">Returns whether the current disk operation fails.</param>
/// <param name="report">A callback for contract violations.</param>
internal sealed class DurableRegisters(RegisterMachine machine, SimulatedState disk, Func<bool> fails, Action<string> report)
    : IDurableStateMachine, IVersionedStateMachine, IRestoreObserver, IDiskReserveRule
{
    private const int RegisterBytes = sizeof(int) + sizeof(long);

    private byte[][] _committed = [];
    private bool _isOpen;
    private bool _isChanged;
    private bool _isRestoring;
    private bool _isApplyIncomplete;

    public int SupportedVersion => machine.SupportedVersion;

    private EntityLog Entities => machine.Entities!.Log;

    private bool HasUncommittedRows => !machine.Entities!.Store.Committed.Equals(machine.Entities.Store.Rows);

    public ReadOnlyMemory<byte> Open(string directory)
    {
        var commit = disk.Open();
        if (commit is not null)
        {
            (var blocks, machine.Entities!.Store.Committed) = ((byte[][], MemoryRows))commit.Content;
            Entities.Open(directory);
            Load(blocks);
        }

        (_isOpen, _committed) = (true, Blocks());
        return commit?.Bookmark ?? default;
    }

    public object? Apply(in Command command)
    {
        RequireUsable("a command");
        _isChanged = _isApplyIncomplete = true;
        var result = machine.Apply(in command);
        _isApplyIncomplete = false;
        return result;
    }

    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
        machine.MayUseDiskReserve(command, extensions);

    public bool ReleaseSpace()
    {
        RequireUsable("a release of space");
        if (_isChanged)
        {
            report("space was released while changes were uncommitted");
        }

        return false;
    }

    public object? Query(object query)
    {
        RequireUsable("a query");
        return EntityTable.TryUnwrap((ReadOnlyMemory<byte>)query, out var inner) ? Entities.Query(inner) : machine.Query(query);
    }

    /// <summary>
    /// Starts a query. Registers with even keys are read from the last commit, as a separate database connection would read
    /// them.
    /// </summary>
    public Func<object?>? BeginQuery(object query)
    {
        RequireUsable("a query");
        if (EntityTable.TryUnwrap((ReadOnlyMemory<byte>)query, out var inner))
        {
            return Entities.BeginQuery(inner);
        }

        if ((ReadOnlyMemory<byte>)query is not { Length: sizeof(int) } queryBytes
            || BitConverter.ToInt32(queryBytes.Span) % 2 == 1)
        {
            return null;
        }

        var key = BitConverter.ToInt32(queryBytes.Span);
        return () =>
        {
            Require(_isOpen, "a query ran after disposal");
            return _committed.Where(IsRegister).FirstOrDefault(block => KeyOf(block) == key)?[sizeof(int)..] ?? new byte[8];
        };
    }

    public void Commit(ReadOnlyMemory<byte> bookmark)
    {
        RequireUsable("a commit");
        FailSometimes();
        (_committed, _isChanged) = (_isChanged ? Blocks() : _committed, false);
        Entities.Commit(bookmark);
        disk.Commit(new StateCommit(bookmark, (_committed, machine.Entities!.Store.Committed)));
    }

    public void Sync()
    {
        Require(_isOpen, "a sync ran after disposal");
        FailSometimes();
        disk.Sync();
    }

    public ReadOnlyMemory<byte> Mark() =>
        (byte[])[.. Entities.Mark().Span, .. _committed.Where(IsRegister).SelectMany(static block => block)];

    public IStateMachineSnapshot TakeSnapshot() => machine.WithDigest(TakeView(_committed, Entities.TakeSnapshot()));

    /// <summary>
    /// Takes an incremental snapshot, which starts with an empty block and omits the registers that are already up to date on
    /// the follower.
    /// </summary>
    public IStateMachineSnapshot TakeChanges(ReadOnlyMemory<byte> mark)
    {
        var entityMarkLength = Entities.Mark().Length;
        var followerRegisters = mark[entityMarkLength..].ToArray().Chunk(RegisterBytes).ToArray();
        return TakeView(
            [[], .. _committed.Where(block => !followerRegisters.Any(block.SequenceEqual))],
            Entities.TakeChanges(mark[..entityMarkLength]));
    }

    public IStateMachineRestore BeginRestore()
    {
        RequireUsable("a restore");
        Require(!_isChanged, "a restore started with uncommitted changes");
        _isRestoring = true;
        return new Restore(this);
    }

    public void OnRestored(long index) => machine.OnRestored(index);

    public void OnEpochStarted(Epoch epoch)
    {
        if (epoch.Cause == EpochCause.Restore)
        {
            machine.OnEpochStarted(epoch);
        }
    }

    public void Dispose() => _isOpen = false;

    private static int KeyOf(byte[] block) => BitConverter.ToInt32(block);

    private static bool IsRegister(byte[] block) => block.Length == RegisterBytes && KeyOf(block) >= 0;

    private View TakeView(byte[][] blocks, IStateMachineSnapshot entities)
    {
        RequireUsable("a view");
        Require(!_isChanged, "a view was taken with uncommitted changes");
        return new View(this, blocks, entities);
    }

    private byte[][] Blocks()
    {
        using var snapshot = machine.TakeSnapshot();
        return [.. snapshot.Blocks().Select(static block => block.ToArray())];
    }

    private void Load(IEnumerable<byte[]> blocks)
    {
        using var restore = machine.BeginRestore();
        foreach (var block in blocks)
        {
            restore.Add(block);
        }

        restore.Complete();
    }

    private void FailSometimes()
    {
        if (fails())
        {
            throw new SimulatedFaultException("simulated failure of the state's disk");
        }
    }

    private void RequireUsable(string call)
    {
        if (!_isOpen || _isApplyIncomplete || _isRestoring)
        {
            report($"{call} was issued "
                + $"{(!_isOpen ? "to a closed state" : _isApplyIncomplete ? "after an exception" : "during a restore")}");
        }
    }

    private void Require(bool condition, string violation)
    {
        if (!condition)
        {
            report(violation);
        }
    }

    private sealed class View(DurableRegisters owner, byte[][] blocks, IStateMachineSnapshot entities) : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            // The entities come first, so that an aborted transfer has changes to roll back.
            foreach (var block in entities.Blocks().Select(EntityTable.Wrap).Concat(blocks))
            {
                owner.FailSometimes();
                yield return block;
            }
        }

        public void Dispose()
        {
            owner.Require(owner._isOpen, "a view outlived its state machine");
            entities.Dispose();
        }
    }

    private sealed class Restore(DurableRegisters owner) : IStateMachineRestore
    {
        private readonly List<byte[]> _blocks = [];
        private readonly IStateMachineRestore _entities = owner.Entities.BeginRestore();
        private bool _hasEntities;
        private bool _isComplete;

        public void Add(ReadOnlyMemory<byte> block)
        {
            owner.FailSometimes();
            if (EntityTable.TryUnwrap(block, out var inner))
            {
                _entities.Add(inner);
                _hasEntities = true;
            }
            else
            {
                _blocks.Add(block.ToArray());
            }
        }

        public void Check()
        {
        }

        public void Complete()
        {
            _isComplete = true;

            // A manual restore has only registers and locks. It keeps the entities, whose model knows no rewinds.
            if (_hasEntities)
            {
                _entities.Complete();
            }

            var kept = owner._committed.Where(IsRegister).ExceptBy(_blocks.Where(IsRegister).Select(KeyOf), KeyOf);
            owner.Load(_blocks[0].Length == 0 ? [.. _blocks.Skip(1), .. kept] : _blocks);
            (owner._isChanged, owner._isRestoring) = (true, false);
        }

        public void Dispose()
        {
            _entities.Dispose();
            owner.Require(_isComplete || !owner.HasUncommittedRows, "an aborted restore has left rows of entities behind");
            owner._isRestoring = false;
        }
    }
}
