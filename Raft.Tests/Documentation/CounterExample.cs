namespace Raft.Tests.Documentation;

/// <summary>The README's example. <c>ReadmeTests</c> checks that it matches the README, and runs it.</summary>
public static class CounterExample
{
    // README.md: state machine
    public sealed record Add(int Amount) : ICommand<long>;
    public sealed record GetTotal : IQuery<long>;

    public sealed class Counter : StateMachine<long>
    {
        public Counter()
        {
            Command<Add, long>(add => State += add.Amount);
            Query<GetTotal, long>(_ => State);
        }
    }

    // README.md: end
    public static async Task<long> RunAsync(string hocon)
    {
        // README.md: start and apply
        var system = RaftSystem.Create<Counter>("raft", hocon);
        IActorRef raft = system.StartRaft(() => new Counter());

        var add = new Apply(new Add(5));
        var response = await raft.Ask<object>(add, TimeSpan.FromSeconds(5));
        while (response is RaftFailure { Outcome: Outcome.NotDone, IsPermanent: false })
        {
            // The command was not applied, so it is safe to retry. For example, there is no leader yet.
            await Task.Delay(TimeSpan.FromMilliseconds(50));
            response = await raft.Ask<object>(add, TimeSpan.FromSeconds(5));
        }

        Console.WriteLine(response is Applied applied ? applied.Result : response);

        // README.md: end
        var read = await raft.Ask<object>(new Read(new GetTotal()), TimeSpan.FromSeconds(5));
        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance);
        return response is Applied && read is ReadResult { Result: long total }
            ? total
            : throw new InvalidOperationException($"{response}, {read}");
    }
}
