using System.Collections.Immutable;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Snapshots;

/// <summary>
/// Measures the trial of a snapshot. A process tries only its first large snapshot, so the later ones are the baseline.
/// </summary>
internal static class SnapshotTrialCommand
{
    public static async Task<int> RunAsync(string[] options)
    {
        var line = new CommandOptions("snapshot-trial", options, "size", "value", "directory");
        var value = line.Bytes("value", 4096);
        using var group = new NodeGroup(
            line.Directory("snapshot-trial"),
            servers: 1,
            """
            benchmark.state-machine = list
            raft.snapshots {
              interval = 1h, threshold-entries = 1000000000, threshold-bytes = 1000GiB, threshold-apply-time = 0s
            }
            """);
        group.StartAll();
        var server = await group.LeaderAsync();
        await server.AskAsync($"fill {line.Bytes("size", 1L << 30) / value} {value}");
        Console.WriteLine($"live memory with the state: {await server.AskAsync("memory")} MiB");
        foreach (var kind in (string[])["with its trial", "without", "without"])
        {
            await server.AskAsync($"fill 1 {value}");
            Console.WriteLine($"a snapshot {kind}: {await server.AskAsync("snapshot-memory")}");
        }

        return 0;
    }
}

/// <summary>An application's own state machine, which keeps every command.</summary>
internal sealed class ListStateMachine : IStateMachine
{
    private ImmutableStack<byte[]> _values = [];

    public object? Apply(in Command command)
    {
        _values = _values.Push(command.Bytes.ToArray());
        return null;
    }

    public object? Query(object query) => _values.IsEmpty;

    public IStateMachineSnapshot TakeSnapshot() => new Snapshot(_values);

    public IStateMachineRestore BeginRestore() => new Restore(this);

    private sealed class Snapshot(ImmutableStack<byte[]> values) : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks() =>
            values.Reverse().Select(static value => new ReadOnlyMemory<byte>(value));

        public void Dispose()
        {
        }
    }

    private sealed class Restore(ListStateMachine machine) : IStateMachineRestore
    {
        private ImmutableStack<byte[]> _values = [];

        public void Add(ReadOnlyMemory<byte> block) => _values = _values.Push(block.ToArray());

        public void Check()
        {
        }

        public void Complete() => machine._values = _values;

        public void Dispose()
        {
        }
    }
}
