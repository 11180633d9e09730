using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>A watchable register. A write returns the previous value.</summary>
/// <param name="feed">The server's change feed.</param>
internal sealed class TimedRegister(ChangeFeed feed) : IStateMachine
{
    private long _value;

    public object? Apply(in Command command)
    {
        var before = _value;
        _value = (long)command.Value!;
        feed.Applied(command, [new KeyChange(command.Index, "register"u8.ToArray(), BitConverter.GetBytes(_value))]);
        return before;
    }

    public object? Query(object query) => _value;

    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(new Saved(_value));

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Saved>(saved => _value = saved.Value);

    internal sealed record Saved(long Value);
}
