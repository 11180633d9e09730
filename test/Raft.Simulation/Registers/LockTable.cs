using Raft.Actors.StateMachine;
using Raft.Coordination;
using Raft.Coordination.Messages;

namespace Raft.Simulation.Registers;

/// <summary>Looks at what a command has done to the locks, in the order of <see cref="LockTable.Names"/>.</summary>
internal delegate void LockObserver(
    in Command command, CoordinationCommand asked, IReadOnlyList<ResourceInfo> before, IReadOnlyList<ResourceInfo> after);

/// <summary>The library's coordinator, beside the registers of a state machine. Some groups have one.</summary>
internal sealed class LockTable(LockObserver observe, Action<long> imported)
{
    private static readonly ulong Untouched = DigestOf(new Coordinator());

    private readonly Coordinator _coordinator = new();

    /// <summary>The locks that clients want.</summary>
    public static IReadOnlyList<string> Names { get; } = ["door", "window", "seats"];

    /// <summary>Stands for the whole state; 0 before the first command.</summary>
    public ulong Digest => DigestOf(_coordinator) ^ Untouched;

    /// <summary>How many may have a lock at a time.</summary>
    public static int PermitsOf(string name) => name == "seats" ? 2 : 1;

    /// <summary>The bytes of a command of the log.</summary>
    /// <param name="id">The command's number, which no other has.</param>
    /// <param name="command">The command for the coordinator.</param>
    public static byte[] ToBytes(long id, CoordinationCommand command) =>
        [.. new RegisterCommand(id, OperationKind.Coordinate, 0, 0, 0).ToBytes(), .. CoordinationJson.Write(command)];

    public object? Apply(in Command command)
    {
        var bytes = command.Bytes[RegisterCommand.Size..];
        var before = Look();
        var answer = _coordinator.Apply(command with { Bytes = bytes });
        observe(in command, CoordinationJson.ReadCommand(bytes.Span)!, before, Look());
        return answer;
    }

    public object? Query(object query) => _coordinator.Query(query);

    public IReadOnlyList<ReadOnlyMemory<byte>> TakeSnapshot() => BlocksOf(_coordinator);

    public IStateMachineRestore BeginRestore() => _coordinator.BeginRestore();

    public void OnImported(long timestamp)
    {
        _coordinator.OnImported(timestamp);
        imported(timestamp);
    }

    public void OnRestored(long index) => _coordinator.OnRestored(index);

    private static ulong DigestOf(Coordinator coordinator) => BlocksOf(coordinator).Aggregate(
        TestKit.World.Digest.Start, static (digest, block) => TestKit.World.Digest.Of(block.Span, digest));

    private static ReadOnlyMemory<byte>[] BlocksOf(Coordinator coordinator)
    {
        using var snapshot = coordinator.TakeSnapshot();
        return [.. snapshot.Blocks()];
    }

    private ResourceInfo[] Look() => [.. Names.Select(name => CoordinationJson.ReadResource(
        (byte[])_coordinator.Query((ReadOnlyMemory<byte>)CoordinationJson.Write(new Inspect(name)))!))];
}
