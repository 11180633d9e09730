namespace Raft.Tests.Hosting;

/// <summary>A counter with commands of four bytes, and without a canonical snapshot.</summary>
public sealed class BinaryCounter : IStateMachine
{
    private long _value;

    public object? Apply(in Command command) => command.Bytes.Length == sizeof(int)
        ? _value += BitConverter.ToInt32(command.Bytes.Span)
        : "refused: a command is four bytes";

    public object? Query(object query) => _value;

    public IStateMachineSnapshot TakeSnapshot() =>
        new StreamSnapshot(stream => new BinaryWriter(stream).Write(_value));

    public IStateMachineRestore BeginRestore() =>
        StreamRestore.Of(stream => new BinaryReader(stream).ReadInt64(), value => _value = value);
}
