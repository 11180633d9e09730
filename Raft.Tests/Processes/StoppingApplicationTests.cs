using System.Diagnostics;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes.Applications;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests applications without any shutdown configuration when they receive SIGTERM or are paused.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class StoppingApplicationTests(ITestOutputHelper output)
{
    private const int Size = 3;
    private const int Customers = 16;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    // The limit is below 15 s, which is both the TTL of a dead process's lock and the request timeout. It leaves room for the
    // other processes' clients, which may mistake the stopped server for a slow one and wait two seconds each time they
    // contact it.
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(9);

    /// <summary>Of three processes, the one that holds the lock is stopped while it is serving payments.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Application_releases_its_lock_and_completes_accepted_requests_on_SIGTERM(bool hasOwnSystem)
    {
        using var directory = new TemporaryDirectory();
        var processes = Start(directory, hasOwnSystem);
        try
        {
            var writer = await WaitForLockHolderAsync(processes);
            using var end = new CancellationTokenSource();
            var customers = Enumerable.Range(0, Customers).Select(_ => PayAsync(writer, end.Token)).ToArray();
            await Task.Delay(TimeSpan.FromMilliseconds(500));

            var clock = Stopwatch.StartNew();
            Assert.Equal(0, await writer.TerminateAsync());
            output.WriteLine($"{writer.Id} exited after {clock.Elapsed}");
            var next = await WaitForLockHolderAsync(processes.Remove(writer));
            output.WriteLine($"{next.Id} acquired the lock after {clock.Elapsed}");
            Assert.True(clock.Elapsed < MaxDelay, $"the lock was free after {clock.Elapsed}");

            await end.CancelAsync();
            var payments = await Task.WhenAll(customers);
            output.WriteLine($"{payments.Sum(static paid => paid.Count)} payments, the longest took "
                + $"{payments.Max(static paid => paid.Longest)}");
            Assert.All(payments, static paid => Assert.True(paid.Longest < MaxDelay, $"a payment took {paid.Longest}"));
            Assert.Contains("last words 1, held True", writer.Output, StringComparison.Ordinal);
            Assert.Equal(string.Empty, writer.Error);
        }
        finally
        {
            DisposeAll(processes, output);
        }
    }

    /// <summary>
    /// Akka.NET handles the signal and terminates the actor system, and nothing in this library may keep the process alive
    /// after that.
    /// </summary>
    [Fact]
    public async Task Process_without_a_generic_host_exits_on_SIGTERM_when_Main_awaits_the_actor_system()
    {
        using var directory = new TemporaryDirectory();
        var port = HostGroup.FreePorts(1)[0];
        var started = new TaskCompletionSource();
        using var process = new HostProcess(new HostOptions
        {
            Id = "n1",
            Assembly = "Raft.Tests.dll",
            ProgramDirectory = AppContext.BaseDirectory,
            Command = "hostless-application",
            Directory = directory.Path,
            Http = new Uri("http://127.0.0.1:1"),
            OnLine = line => _ = line == "runs" && started.TrySetResult(),
            Configuration = $$"""
                raft {
                  group = counter
                  server-id = n1
                  servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:{{port}}" } ]
                  storage.directory = "./data"
                }
                akka { loglevel = WARNING, actor.provider = remote }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
                """,
        });
        process.Start();
        await started.Task.WaitAsync(Timeout);

        Assert.Equal(0, await process.TerminateAsync());

        Assert.Contains("has ended", process.Output, StringComparison.Ordinal);
        Assert.Equal(string.Empty, process.Error);
    }

    private static ImmutableArray<HostProcess> Start(TemporaryDirectory directory, bool hasOwnSystem)
    {
        var ports = HostGroup.FreePorts(2 * Size);
        ImmutableArray<HostProcess> processes =
        [
            .. Enumerable.Range(0, Size).Select(number => new HostProcess(InvoiceApplication.Options(
                number,
                ports[..Size],
                new Uri($"http://127.0.0.1:{ports[Size + number]}"),
                directory[$"{number}"],
                hasOwnSystem))),
        ];
        Array.ForEach([.. processes], static process => process.Start());
        return processes;
    }

    private static void DisposeAll(ImmutableArray<HostProcess> processes, ITestOutputHelper log)
    {
        foreach (var process in processes)
        {
            log.WriteLine($"{process.Id}:\n{process.Output}\n{process.Error}");
            process.Dispose();
        }
    }

    private static async Task<HostProcess> WaitForLockHolderAsync(ImmutableArray<HostProcess> processes)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            var holder = processes.FirstOrDefault(static process => process.Output.Contains("writes", StringComparison.Ordinal));
            if (holder is not null)
            {
                return holder;
            }

            Assert.True(clock.Elapsed < Timeout, $"no process acquired the lock within {Timeout}");
            await Task.Delay(TimeSpan.FromMilliseconds(20));
        }
    }

    /// <summary>Pays invoices one at a time, until the process stops listening or the token is canceled.</summary>
    private static async Task<(int Count, TimeSpan Longest)> PayAsync(HostProcess process, CancellationToken end)
    {
        using var client = new HttpClient { BaseAddress = process.Options.Http, Timeout = Timeout };
        var (count, longest) = (0, TimeSpan.Zero);
        while (!end.IsCancellationRequested)
        {
            var clock = Stopwatch.StartNew();
            try
            {
                using var response = await client.PostAsync("/invoices", content: null, CancellationToken.None);
                count++;
            }
            catch (HttpRequestException)
            {
                end = new CancellationToken(canceled: true);
            }

            longest = clock.Elapsed > longest ? clock.Elapsed : longest;
        }

        return (count, longest);
    }

    /// <summary>Tests that mostly wait and measure no interval, and so run beside others.</summary>
    [Collection(ProcessGroup.WaitingCollection)]
    [Trait("Category", ProcessGroup.Category)]
    public sealed class Paused(ITestOutputHelper output)
    {
        /// <summary>
        /// The holder never releases the lock. A paused holder detects on its own that it has lost the lock, before the group
        /// reports the loss.
        /// </summary>
        [Fact]
        public async Task Lock_of_a_paused_process_is_acquired_by_another_after_its_TTL()
        {
            using var directory = new TemporaryDirectory();
            var processes = Start(directory, hasOwnSystem: false);
            try
            {
                var writer = await WaitForLockHolderAsync(processes);
                var clock = Stopwatch.StartNew();
                writer.Send(Signal.Stop);
                var next = await WaitForLockHolderAsync(processes.Remove(writer));
                output.WriteLine($"{next.Id} acquired the lock {clock.Elapsed} after {writer.Id} was paused");

                writer.Send(Signal.Continue);
                Assert.Equal(0, await writer.TerminateAsync());
                Assert.Contains("held False", writer.Output, StringComparison.Ordinal);
            }
            finally
            {
                DisposeAll(processes, output);
            }
        }
    }
}
