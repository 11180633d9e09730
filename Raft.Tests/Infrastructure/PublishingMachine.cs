namespace Raft.Tests.Infrastructure;

/// <summary>A state machine wrapper that publishes each command to a feed as a change of one key.</summary>
internal sealed class PublishingMachine(IStateMachine inner, ChangeFeed feed) : IStateMachine
{
    public object? Apply(in Command command)
    {
        var result = inner.Apply(in command);
        feed.Applied(command, new KeyChange(command.Revision, new byte[] { 1 }, command.Bytes.ToArray()));
        return result;
    }

    public object? Query(object query) => inner.Query(query);

    public IStateMachineSnapshot TakeSnapshot() => inner.TakeSnapshot();

    public IStateMachineRestore BeginRestore() => inner.BeginRestore();
}
