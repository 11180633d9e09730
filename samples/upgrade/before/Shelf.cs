using Raft;

namespace Samples.Upgrade;

public sealed record Put(string Item) : ICommand<long>;

public sealed record GetCount(string Item) : IQuery<long>;

public sealed class Contents
{
    public Dictionary<string, long> Items { get; } = [];
}

/// <summary>A state machine that counts the items on a shelf.</summary>
public sealed class Shelf : StateMachine<Contents>
{
    public Shelf()
    {
        Command<Put, long>(put => State.Items[put.Item] = State.Items.GetValueOrDefault(put.Item) + 1);
        Query<GetCount, long>(query => State.Items.GetValueOrDefault(query.Item));
    }
}
