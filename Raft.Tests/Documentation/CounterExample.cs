using Akka.Configuration;
using Raft.Settings;

namespace Raft.Tests.Documentation;

/// <summary>The README's example. <c>ReadmeTests</c> checks that it matches the README, and runs it.</summary>
public static class CounterExample
{
    // README.md: state machine
    public sealed class Counter : IStateMachine
    {
        private long _value;

        // Return an error result instead of throwing: an exception would stop every replica at this command.
        public object? Apply(in Command command) => command.Bytes.Length == sizeof(int)
            ? _value += BitConverter.ToInt32(command.Bytes.Span)
            : "refused: a command is four bytes";

        public object? Query(object query) => _value;

        public IStateMachineSnapshot TakeSnapshot() =>
            new StreamSnapshot(stream => new BinaryWriter(stream).Write(_value));

        public IStateMachineRestore BeginRestore() =>
            StreamRestore.Of(stream => new BinaryReader(stream).ReadInt64(), value => _value = value);
    }

    // README.md: end
    public static async Task<long> RunAsync(string hocon)
    {
        // README.md: start and apply
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(RaftRemoting.Defaults);
        var storage = RaftStorage.Open(config);
        var system = ActorSystem.Create("raft", storage.Apply(BootstrapSetup.Create().WithConfig(config)));
        storage.ReleaseWith(system);

        IActorRef raft = RaftExtension.Get(system).Start(RaftSettings.Create(config), () => new Counter());

        var add = new Apply(BitConverter.GetBytes(5));
        var response = await raft.Ask<object>(add, TimeSpan.FromSeconds(5));
        while (response is RaftFailure { Outcome: Outcome.NotDone, IsPermanent: false })
        {
            // The command was not applied, so it is safe to retry. For example, there is no leader yet.
            await Task.Delay(TimeSpan.FromMilliseconds(50));
            response = await raft.Ask<object>(add, TimeSpan.FromSeconds(5));
        }

        Console.WriteLine(response is Applied applied ? $"The counter is {applied.Result}." : response);

        // README.md: end
        var read = await raft.Ask<object>(new Read(ReadOnlyMemory<byte>.Empty), TimeSpan.FromSeconds(5));
        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance);
        return response is Applied && read is ReadResult { Result: long value }
            ? value
            : throw new InvalidOperationException($"{response}, {read}");
    }
}
