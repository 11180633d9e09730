namespace Raft.Tests.Hosting;

/// <summary>A small typed state machine that counts items, for the tests of the clients that actors and streams use.</summary>
internal sealed class Shelf : TypedStateMachine<Table<string, int>>
{
    public const string Table = "State";

    public Shelf()
    {
        Command<Add, int>(add =>
        {
            ArgumentOutOfRangeException.ThrowIfNegative(add.Count);
            return State[add.Item] = State.GetValueOrDefault(add.Item) + add.Count;
        });
        Command<Clear>(clear => State.Remove(clear.Item));
        Query<Count, int>(count => State.GetValueOrDefault(count.Item));
    }

    public sealed record Add(string Item, int Count) : IRaftCommand<int>;

    public sealed record Clear(string Item) : IRaftCommand;

    public sealed record Count(string Item) : IRaftQuery<int>;
}
