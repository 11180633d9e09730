using Raft;

namespace RaftApp;

/// <summary>A command that adds one to a counter, and returns its new value.</summary>
public sealed record Increment(string Name) : ICommand<long>;

/// <summary>A query for a counter's value.</summary>
public sealed record GetCount(string Name) : IQuery<long>;

/// <summary>
/// The replicated state machine: a set of named counters. Each server has its own instance, and all instances apply the same
/// commands in the same order. Everything that must survive a restart is in <c>State</c>.
/// </summary>
public sealed class Counters : StateMachine<Dictionary<string, long>>
{
    public Counters()
    {
        // A command's handler must never throw. To refuse a command, return a result that says so.
        Command<Increment, long>(increment => State[increment.Name] = State.GetValueOrDefault(increment.Name) + 1);
        Query<GetCount, long>(query => State.GetValueOrDefault(query.Name));
    }
}
