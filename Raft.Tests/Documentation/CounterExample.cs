namespace Raft.Tests.Documentation;

/// <summary>The README's state machine. <c>ReadmeTests</c> checks that it matches the README.</summary>
public static class CounterExample
{
    // README.md: state machine
    public sealed record Add(int Amount) : IRaftCommand<long>;
    public sealed record GetTotal : IRaftQuery<long>;

    public sealed class Counter : TypedStateMachine<long>
    {
        public Counter()
        {
            Command<Add, long>(add => State += add.Amount);
            Query<GetTotal, long>(_ => State);
        }
    }

    // README.md: end
}
