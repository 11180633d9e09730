using Raft;

namespace Samples.Worker;

public sealed record TakeJob : ICommand<long>;

/// <summary>Assigns job numbers. Its state is the last one, so no two workers get the same job.</summary>
public sealed class Jobs : StateMachine<long>
{
    public Jobs() => Command<TakeJob, long>(_ => ++State);
}
