using System.Buffers.Binary;
using Raft.Actors.Storage.Snapshots;
using Raft.TestKit.Journal;
using Raft.TestKit.World;

namespace Raft.Simulation.Registers;

/// <summary>The operations of a register.</summary>
internal enum OperationKind : byte
{
    /// <summary>Reads the register with a linearizable read.</summary>
    Read,

    /// <summary>Reads the register with a command that goes through the log.</summary>
    ReadThroughLog,

    Write,

    /// <summary>Writes if the register has the expected value.</summary>
    CompareAndSet,

    /// <summary>
    /// Sets the register as part of a manual restore of the whole state. The previous value is not returned.
    /// </summary>
    Restore,

    /// <summary>Makes every state machine throw.</summary>
    Poison,

    /// <summary>Carries a command for the lock coordinator.</summary>
    Coordinate,

    /// <summary>Carries a command for the entity log.</summary>
    Persist,

    /// <summary>Carries a command for the key-value store.</summary>
    Store,
}

/// <summary>A register command as it is stored in the log.</summary>
internal readonly record struct RegisterCommand(long Id, OperationKind Kind, int Key, long Value, long Expected)
{
    public const int Size = 8 + 1 + 4 + 8 + 8;

    public byte[] ToBytes()
    {
        var bytes = new byte[Size];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Id);
        bytes[8] = (byte)Kind;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(9), Key);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(13), Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(21), Expected);
        return bytes;
    }

    public static RegisterCommand Parse(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt64LittleEndian(bytes),
        (OperationKind)bytes[8],
        BinaryPrimitives.ReadInt32LittleEndian(bytes[9..]),
        BinaryPrimitives.ReadInt64LittleEndian(bytes[13..]),
        BinaryPrimitives.ReadInt64LittleEndian(bytes[21..]));
}

/// <summary>Observes a command before it is applied.</summary>
internal delegate void CommandObserver(in Command command);

/// <summary>
/// Observes a state: the index of its last command, the number of its last manual restore (0 if none), and its digest.
/// </summary>
internal delegate void StateObserver(long lastIndex, long restored, ulong digest);

/// <summary>Observes a manually restored state, and the index of the last command before the restore.</summary>
internal delegate void ReplacementObserver(long lastIndex, long restored, IReadOnlyDictionary<int, long> registers, ulong digest);

/// <summary>
/// The simulation's replicated state machine: registers by key, each initially 0. Every command returns the previous value,
/// so each result determines its register's state and narrows the linearizability checker's search.
/// </summary>
internal sealed class RegisterMachine(
    CommandObserver observe, StateObserver applied, StateObserver restored, ReplacementObserver replaced)
    : IStateMachine, IVersionedStateMachine, IRestoreObserver, IDiskReserveRule
{
    /// <summary>The supported state machine version. Commands behave the same in every version.</summary>
    public int SupportedVersion { get; init; }

    /// <summary>The last-command index that marks a manually restored state, which no command produced.</summary>
    private const long ManualRestoreIndex = -1;

    // The register that records an applied poison command. No client uses this key.
    private const int PoisonKey = 1000;

    // The key that prefixes the lock coordinator's blocks in a snapshot.
    private const int LocksKey = -1;

    // The key that prefixes the key-value store's blocks in a snapshot.
    private const int StoreKey = -2;

    private SortedDictionary<int, long> _registers = [];
    private long _lastIndex;
    private Func<bool> _isRestoreOpen = static () => false;
    private long _restored;

    /// <summary>Builds the content of a snapshot for a manual restore.</summary>
    /// <param name="restored">The number of the restore, starting at 1.</param>
    /// <param name="registers">The registers' values.</param>
    /// <param name="locks">An earlier snapshot of a server's locks.</param>
    public static byte[] ContentOf(
        long restored, IReadOnlyDictionary<int, long> registers, IReadOnlyList<ReadOnlyMemory<byte>> locks) =>
        [.. SnapshotFrames.Write([], [], new Snapshot(ManualRestoreIndex, restored, [.. registers], locks, []).Blocks())
            .SelectMany(static chunk => chunk.ToArray())];

    public object? Apply(in Command command)
    {
        var registerCommand = RegisterCommand.Parse(command.Bytes.Span);
        if (registerCommand.Kind == OperationKind.Poison)
        {
            if (!AcceptsPoison())
            {
                throw new SimulatedFaultException("the state machine cannot apply this poison command");
            }

            _registers[PoisonKey] = command.Index;
            return BitConverter.GetBytes(0L);
        }

        observe(in command);
        if (registerCommand.Kind is OperationKind.Coordinate or OperationKind.Persist or OperationKind.Store)
        {
            var result = registerCommand.Kind switch
            {
                OperationKind.Persist => Entities!.Apply(in command),
                OperationKind.Store => Keys!.Apply(in command),
                _ => Locks!.Apply(in command),
            };
            Applied(command.Index);
            return result;
        }

        var before = _registers.GetValueOrDefault(registerCommand.Key);
        if (registerCommand.Kind == OperationKind.Write
            || (registerCommand.Kind == OperationKind.CompareAndSet && before == registerCommand.Expected))
        {
            _registers[registerCommand.Key] = registerCommand.Value;
        }

        Applied(command.Index);
        return BitConverter.GetBytes(before);
    }

    /// <summary>Returns whether a command must be refused when the disks are down to their reserve.</summary>
    public static bool IsWrite(OperationKind kind) => kind is OperationKind.Write or OperationKind.CompareAndSet;

    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions)
    {
        var bytes = (ReadOnlyMemory<byte>)command;
        var kind = RegisterCommand.Parse(bytes.Span).Kind;
        return kind == OperationKind.Persist
            ? Entities!.Log.MayUseDiskReserve(bytes[RegisterCommand.Size..], extensions)
            : !IsWrite(kind);
    }

    /// <summary>The key-value store, or null in a durable state machine.</summary>
    public KeyTable? Keys { get; init; }

    /// <summary>The lock coordinator, or null if no client uses locks.</summary>
    public LockTable? Locks { get; init; }

    /// <summary>The entities of a durable state machine. They are not included in this class's snapshots.</summary>
    public EntityTable? Entities { get; init; }

    /// <summary>
    /// Returns whether this server's software has been fixed, so that it applies poison commands instead of throwing.
    /// </summary>
    public Func<bool> AcceptsPoison { get; init; } = static () => false;

    /// <summary>
    /// Whether a restored state may contain the effect of a poison command. The library opens an on-disk state before it can
    /// know that the state includes a skipped entry, and must then apply no commands to it.
    /// </summary>
    public bool MayOpenWithPoison { get; init; }

    /// <summary>Runs before a restore installs its state, and may throw to fail it.</summary>
    public Action BeforeInstall { get; init; } = static () => { };

    /// <summary>Returns a register's value, for scenarios and invariants.</summary>
    public long ValueOf(int key) => _registers.GetValueOrDefault(key);

    public object? Query(object query) => (ReadOnlyMemory<byte>)query is { Length: > sizeof(int) }
        ? Locks!.Query(query)
        : BitConverter.GetBytes(_registers.GetValueOrDefault(BitConverter.ToInt32(((ReadOnlyMemory<byte>)query).Span)));

    /// <summary>Whether the snapshots are canonical, so that consistency checks can compare them.</summary>
    public bool IsCanonical { get; init; }

    public IStateMachineSnapshot TakeSnapshot() =>
        WithDigest(new Snapshot(_lastIndex, _restored, [.. _registers], Locks?.TakeSnapshot() ?? [], Keys?.TakeSnapshot() ?? []));

    /// <summary>
    /// Wraps a snapshot of the current state to make it canonical. The digest excludes the poison register, in which replicas
    /// differ on purpose.
    /// </summary>
    public IStateMachineSnapshot WithDigest(IStateMachineSnapshot snapshot) => IsCanonical
        ? new DigestSnapshot(
            snapshot, DigestOf(new(_registers.Where(static register => register.Key != PoisonKey).ToDictionary()), Locks))
        : snapshot;

    public IStateMachineRestore BeginRestore()
    {
        if (_isRestoreOpen())
        {
            throw new InvalidOperationException("a restore began while another was in progress");
        }

        var restore = new Restore(Locks?.BeginRestore(), Install);
        _isRestoreOpen = () => !restore.IsDisposed;
        return restore;
    }

    private void Install(long lastIndex, long origin, SortedDictionary<int, long> registers, List<ReadOnlyMemory<byte>> keys)
    {
        BeforeInstall();
        Keys?.Restore(keys);
        _registers = registers;
        _restored = origin;
        if (lastIndex != ManualRestoreIndex)
        {
            _lastIndex = lastIndex;
            var seen = new SortedDictionary<int, long>(registers);
            if (MayOpenWithPoison)
            {
                seen.Remove(PoisonKey);
            }

            restored(lastIndex, origin, DigestOf(seen, Locks));
        }
    }

    public void OnEpochStarted(Epoch epoch)
    {
        // The model starts from an empty state, and takes its tokens and versions from the revisions.
        if (epoch.Cause == EpochCause.Bootstrap)
        {
            return;
        }

        Locks?.OnEpochStarted(epoch);
        replaced(_lastIndex, _restored, _registers, DigestOf(_registers, Locks));
    }

    public void OnRestored(long index) => Locks?.OnRestored(index);

    private void Applied(long index)
    {
        _lastIndex = index;
        applied(_lastIndex, _restored, DigestOf(_registers, Locks));
    }

    private ulong DigestOf(SortedDictionary<int, long> registers, LockTable? locks)
    {
        var digest = Digest.Start;
        foreach (var (key, value) in registers)
        {
            digest = Digest.Mix(Digest.Mix(digest, (ulong)key), (ulong)value);
        }

        return digest ^ (locks?.Digest ?? 0) ^ (Entities?.Digest ?? 0) ^ (Keys?.Digest ?? 0);
    }

    /// <summary>
    /// A snapshot with one header block for the last command and last restore, one block per register, and then the blocks of
    /// the lock coordinator and of the key-value store.
    /// </summary>
    private sealed class Snapshot(
        long lastIndex,
        long restored,
        IReadOnlyList<KeyValuePair<int, long>> registers,
        IReadOnlyList<ReadOnlyMemory<byte>> locks,
        IReadOnlyList<ReadOnlyMemory<byte>> keys) : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            var head = new byte[2 * sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(head, lastIndex);
            BinaryPrimitives.WriteInt64LittleEndian(head.AsSpan(sizeof(long)), restored);
            yield return head;
            var block = new byte[sizeof(int) + sizeof(long)];
            foreach (var (key, value) in registers)
            {
                BinaryPrimitives.WriteInt32LittleEndian(block, key);
                BinaryPrimitives.WriteInt64LittleEndian(block.AsSpan(sizeof(int)), value);
                yield return block;
            }

            foreach (var part in locks)
            {
                yield return (byte[])[.. BitConverter.GetBytes(LocksKey), .. part.Span];
            }

            foreach (var part in keys)
            {
                yield return (byte[])[.. BitConverter.GetBytes(StoreKey), .. part.Span];
            }
        }

        public void Dispose()
        {
            // There are no resources to release.
        }
    }

    private sealed class DigestSnapshot(IStateMachineSnapshot snapshot, ulong digest) : ICanonicalSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => snapshot.Blocks();

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => [BitConverter.GetBytes(digest)];

        public void Dispose() => snapshot.Dispose();
    }

    private sealed class Restore(
        IStateMachineRestore? locks, Action<long, long, SortedDictionary<int, long>, List<ReadOnlyMemory<byte>>> complete)
        : IStateMachineRestore
    {
        private readonly List<ReadOnlyMemory<byte>> _keys = [];
        private readonly SortedDictionary<int, long> _registers = [];
        private long? _lastIndex;
        private long _origin;

        public void Add(ReadOnlyMemory<byte> block)
        {
            if (_lastIndex is null)
            {
                _lastIndex = BitConverter.ToInt64(block.Span);
                _origin = BitConverter.ToInt64(block.Span[sizeof(long)..]);
                return;
            }

            var key = BinaryPrimitives.ReadInt32LittleEndian(block.Span);
            if (key == LocksKey)
            {
                locks!.Add(block[sizeof(int)..]);
                return;
            }

            if (key == StoreKey)
            {
                _keys.Add(block[sizeof(int)..].ToArray());
                return;
            }

            _registers.Add(
                key,
                BinaryPrimitives.ReadInt64LittleEndian(block.Span[sizeof(int)..]));
        }

        public void Check()
        {
        }

        public void Complete()
        {
            locks?.Complete();
            complete(_lastIndex!.Value, _origin, _registers, _keys);
        }

        public bool IsDisposed { get; private set; }

        public void Dispose()
        {
            IsDisposed = true;
            locks?.Dispose();
        }
    }
}
