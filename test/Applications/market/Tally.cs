using Raft;

namespace Market;

public sealed record Increment(string Name) : IRaftCommand<long>;

public sealed record GetCount(string Name) : IRaftQuery<long>;

/// <summary>A state machine that counts how often each name was sent.</summary>
public sealed class Tally : TypedStateMachine<Table<string, long>>
{
    public Tally()
    {
        Command<Increment, long>(increment => State[increment.Name] = State.GetValueOrDefault(increment.Name) + 1);
        Query<GetCount, long>(query => State.GetValueOrDefault(query.Name));
    }
}
