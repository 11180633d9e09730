using Raft;

namespace Samples.Upgrade;

// While any server lacks the new property, the leader refuses a command that uses it, and the client retries.
public sealed record Put(string Item, long Count = 1) : ICommand<long>;

public sealed record GetCount(string Item) : IQuery<long>;

public sealed class Contents
{
    public Dictionary<string, long> Items { get; } = [];

    public DateTimeOffset? ChangedAt { get; set; }
}

/// <summary>A state machine that counts the items on a shelf.</summary>
public sealed class Shelf : StateMachine<Contents>
{
    public Shelf()
    {
        Command<Put, long>((put, context) =>
        {
            // An old server would not record the time, so this begins once all servers support version 1.
            if (context.Version >= 1)
            {
                State.ChangedAt = context.Timestamp;
            }

            return State.Items[put.Item] = State.Items.GetValueOrDefault(put.Item) + put.Count;
        });
        Query<GetCount, long>(query => State.Items.GetValueOrDefault(query.Item));
    }

    public override int SupportedVersion => 1;
}
