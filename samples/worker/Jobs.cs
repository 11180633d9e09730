using System.Text.Json;
using Raft;

namespace Samples.Worker;

/// <summary>
/// A state machine that assigns job numbers. A command is a worker's name, and its result is the next job number. No two
/// workers get the same job.
/// </summary>
public sealed class Jobs : IStateMachine
{
    private long _last;

    public object? Apply(in Command command) => ++_last;

    public object? Query(object query) => _last;

    public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(stream => JsonSerializer.Serialize(stream, _last));

    public IStateMachineRestore BeginRestore() =>
        StreamRestore.Of(stream => JsonSerializer.Deserialize<long>(stream), value => _last = value);
}
