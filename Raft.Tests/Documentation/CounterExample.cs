namespace Raft.Tests.Documentation;

/// <summary>The README's example. <c>ReadmeTests</c> checks that it matches the README, and runs it.</summary>
public static class CounterExample
{
    // README.md: state machine
    public sealed record Add(int Amount);

    public sealed record Total(long Value);

    public sealed class Counter : IStateMachine
    {
        private Total _total = new(0);

        // Return an error result instead of throwing: an exception would stop every replica at this command.
        public object? Apply(in Command command) =>
            command.Value is Add add ? _total = new(_total.Value + add.Amount) : "unknown command";

        public object? Query(object query) => _total;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_total);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Total>(total => _total = total);
    }

    // README.md: end
    public static async Task<long> RunAsync(string hocon)
    {
        // README.md: start and apply
        var system = RaftSystem.Create("raft", hocon, typeof(Add), typeof(Total));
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
        var read = await raft.Ask<object>(new Read(ReadOnlyMemory<byte>.Empty), TimeSpan.FromSeconds(5));
        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance);
        return response is Applied && read is ReadResult { Result: Total total }
            ? total.Value
            : throw new InvalidOperationException($"{response}, {read}");
    }
}
