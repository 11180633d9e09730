using Raft.Locks;
using Raft.Locks.Messages;

namespace Raft.Simulation.Registers;

/// <summary>
/// Observes the state of the locks before and after a command, in the order of <see cref="LockTable.Names"/>.
/// </summary>
internal delegate void LockObserver(
    in Command command, CoordinationCommand request, IReadOnlyList<ResourceInfo> before, IReadOnlyList<ResourceInfo> after);

/// <summary>The library's lock coordinator, which runs alongside a state machine's registers in some seeds.</summary>
internal sealed class LockTable(LockObserver observe, Action<long> imported)
{
    private static readonly ulong EmptyDigest = DigestOf(new Coordinator());

    private readonly Coordinator _coordinator = new();

    /// <summary>The names of the locks that clients acquire.</summary>
    public static IReadOnlyList<string> Names { get; } = ["door", "window", "seats"];

    /// <summary>A digest of the whole state. It is 0 before the first command.</summary>
    public ulong Digest => DigestOf(_coordinator) ^ EmptyDigest;

    /// <summary>Returns the number of concurrent holders that a lock allows.</summary>
    public static int PermitsOf(string name) => name == "seats" ? 2 : 1;

    /// <summary>Encodes a coordination command for the log.</summary>
    /// <param name="id">The unique command ID.</param>
    /// <param name="command">The command for the coordinator.</param>
    public static byte[] ToBytes(long id, CoordinationCommand command) =>
        [.. new RegisterCommand(id, OperationKind.Coordinate, 0, 0, 0).ToBytes(), .. CoordinationJson.Write(command)];

    public object? Apply(in Command command)
    {
        var bytes = command.Bytes[RegisterCommand.Size..];
        var before = InspectAll();
        var result = _coordinator.Apply(command with { Bytes = bytes });
        observe(in command, CoordinationJson.ReadCommand(bytes.Span)!, before, InspectAll());
        return result;
    }

    public object? Query(object query) => _coordinator.Query(query);

    public IReadOnlyList<ReadOnlyMemory<byte>> TakeSnapshot() => BlocksOf(_coordinator);

    public IStateMachineRestore BeginRestore() => _coordinator.BeginRestore();

    public void OnEpochStarted(Epoch epoch)
    {
        _coordinator.OnEpochStarted(epoch);
        imported(epoch.Timestamp);
    }

    public void OnRestored(long index) => _coordinator.OnRestored(index);

    private static ulong DigestOf(Coordinator coordinator) => BlocksOf(coordinator).Aggregate(
        TestKit.World.Digest.Start, static (digest, block) => TestKit.World.Digest.Of(block.Span, digest));

    private static ReadOnlyMemory<byte>[] BlocksOf(Coordinator coordinator)
    {
        using var snapshot = coordinator.TakeSnapshot();
        return [.. snapshot.Blocks()];
    }

    private ResourceInfo[] InspectAll() => [.. Names.Select(name => CoordinationJson.ReadResource(
        (byte[])_coordinator.Query((ReadOnlyMemory<byte>)CoordinationJson.Write(new Inspect(name)))!))];
}
