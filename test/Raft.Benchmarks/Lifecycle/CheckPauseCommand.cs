using System.Diagnostics;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;
using Raft.Hosting;
using Raft.Settings;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>
/// The longest write during a consistency check of a 26 MB <see cref="JsonSnapshot"/> on one server: when the state is copied,
/// and when it holds a lazy sequence, so that it has to be serialized at once.
/// </summary>
internal static class CheckPauseCommand
{
    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("check-pause", arguments, "turns", "directory");
        var directory = options.Directory("check-pause");
        var hocon = $$"""
            akka.loglevel = OFF
            raft { server-id = n1, storage.directory = {{HoconText.Quote(directory)}} }
            raft.servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:{{ProcessGroup.FreePorts(1)[0]}}" }]
            """;
        var pauses = new List<(double Copied, double Serialized)>();
        await using (var server = RaftRuntime.Start(raft => raft.AddHocon(hocon)
            .AddGroup("copied", static () => new Accounts(isCopied: true))
            .AddGroup("serialized", static () => new Accounts(isCopied: false))))
        {
            while (pauses.Count < options.Number("turns", 9))
            {
                pauses.Add((await MeasureAsync(server.GetClient("copied")), await MeasureAsync(server.GetClient("serialized"))));
            }
        }

        Directory.Delete(directory, recursive: true);
        Console.WriteLine(
            $"{Comparison.Median(pauses.ConvertAll(static turn => turn.Copied)):0} ms against "
            + $"{Comparison.Median(pauses.ConvertAll(static turn => turn.Serialized)):0} ms; ratio "
            + RatioEstimate.Of(pauses.Select(static turn => turn.Copied / turn.Serialized)));
        return 0;
    }

    private static async Task<double> MeasureAsync(RaftClient client)
    {
        await client.ApplyAsync(new byte[1]);
        var check = client.VerifyReplicasAsync();
        var longest = 0.0;
        while (!check.IsCompleted)
        {
            var clock = Stopwatch.StartNew();
            await client.ApplyAsync(new byte[1]);
            longest = Math.Max(longest, clock.Elapsed.TotalMilliseconds);
        }

        await check;
        return longest;
    }

    private sealed record Account(string Owner, decimal Balance, long Version);

    private sealed class Accounts(bool isCopied) : IStateMachine
    {
        private Dictionary<string, Account> _accounts = Enumerable.Range(0, 350_000)
            .ToDictionary(static number => $"account-{number}", static number => new Account($"owner {number}", number, number));

        public object? Apply(in Command command) => null;

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() =>
            isCopied ? JsonSnapshot.Of(_accounts) : JsonSnapshot.Of(_accounts.Select(static account => account));

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Dictionary<string, Account>>(all => _accounts = all);
    }
}
