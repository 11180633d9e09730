using Raft;

namespace RaftApp;

/// <summary>A command that adds one to a counter, and returns its new value.</summary>
public sealed record Increment(string Name) : IRaftCommand<long>;

/// <summary>A query for a counter's value.</summary>
public sealed record GetCount(string Name) : IRaftQuery<long>;

/// <summary>
/// The replicated state machine: a table of named counters. The leader runs each command, and all servers store the rows
/// that it wrote. Everything that must survive a restart is in <c>State</c>.
/// </summary>
public sealed class Counters : TypedStateMachine<Table<string, long>>
{
    public Counters()
    {
        // A command is a transaction: if its handler throws, nothing changes, and only that request fails.
        Command<Increment, long>(increment => State[increment.Name] = State.GetValueOrDefault(increment.Name) + 1);
        Query<GetCount, long>(query => State.GetValueOrDefault(query.Name));
    }
}
