using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace Raft.Tests.Processes;

/// <summary>Tests that a hung disk blocks only the writes to that disk.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class HangingDiskTests(ITestOutputHelper output)
{
    private const string HealthyGroup = "locks";

    private static readonly string[] HungGroups = ["kv", "ledger", "orders", "stock"];

    [LoopDiskFact]
    public async Task Groups_on_a_hung_disk_do_not_block_another_group_on_the_same_host()
    {
        using var disk = new LoopDisk();
        using var hosts = new HostGroup(output, options => options with
        {
            Configuration = options.Configuration + $$"""
                raft.groups {
                  {{string.Join("\n", HungGroups.Select((group, index) => $$"""
                    {{group}} {
                      storage {
                        directory = "{{(options.Id == "n1" ? disk.Root : ".")}}/data"
                        provider = {{(index % 2 == 0 ? "sqlite" : "files")}}
                      }
                      snapshots { threshold-entries = 100, interval = 200ms }
                    }
                    """))}}
                  {{HealthyGroup}} {
                    heartbeat-timeout = 500ms
                    leader-lease-timeout = 250ms
                    storage.provider = files
                  }
                }

                """,
        });
        await hosts.StartAsync();
        using var n1 = new HttpClient { BaseAddress = hosts["n1"].Options.Http, Timeout = TimeSpan.FromSeconds(15) };
        foreach (var group in HungGroups.Append(HealthyGroup))
        {
            await hosts.EventuallyAsync(() => EnsureLeaderAsync(n1, group));
        }

        var term = (await StatusAsync(n1, HealthyGroup)).Term;
        using var stop = new CancellationTokenSource();
        var responseTimes = new ConcurrentQueue<long>();
        Task[] clients =
        [
            .. HungGroups.Select(group => WriteAsync(n1, group, new ConcurrentQueue<long>(), stop.Token)),
            WriteAsync(n1, HealthyGroup, responseTimes, stop.Token),
            WriteAsync(n1, HealthyGroup, responseTimes, stop.Token),
        ];
        await Task.Delay(TimeSpan.FromSeconds(1));
        var before = await LongestGapAsync(responseTimes, TimeSpan.FromSeconds(2));
        Spawner.Run("fsfreeze", "--freeze", disk.Root);
        try
        {
            var first = await LongestGapAsync(responseTimes, TimeSpan.FromSeconds(3));
            var threads = ThreadsOf(hosts["n1"]);
            var then = await LongestGapAsync(responseTimes, TimeSpan.FromSeconds(5));
            var more = ThreadsOf(hosts["n1"]) - threads;
            output.WriteLine($"longest gaps {before}, {first}, {then}; {threads} threads, and {more} more after 5 s");

            // The affected groups have detected the hang: a leader whose journal hangs steps down.
            Assert.All(
                await Task.WhenAll(HungGroups.Select(group => StatusAsync(n1, group))),
                static status => Assert.NotEqual("leader", status.Role));
            Assert.Equal(("leader", term), await StatusAsync(n1, HealthyGroup));
            Assert.InRange(first, TimeSpan.Zero, before + TimeSpan.FromSeconds(1));
            Assert.InRange(then, TimeSpan.Zero, before + TimeSpan.FromSeconds(1));

            // Writes that wait for the disk block threads that the whole process shares, but their number must not keep
            // growing.
            Assert.InRange(more, -100, 2 * HungGroups.Length);
        }
        finally
        {
            Spawner.Run("fsfreeze", "--unfreeze", disk.Root);
        }

        await stop.CancelAsync();
        await Task.WhenAll(clients);
    }

    /// <summary>
    /// With a single client, the follower writes entries to its journal on the thread that reads the leader's messages.
    /// </summary>
    [LoopDiskFact]
    public async Task Follower_with_a_hung_disk_responds_to_heartbeats_but_acknowledges_no_entries()
    {
        using var disk = new LoopDisk();

        // The follower writes on its socket thread only if the disk is fast, so disable write barriers. With two servers, the
        // leader needs the follower to commit.
        Spawner.Run("mount", "-o", "remount,nobarrier", disk.Root);
        using var hosts = new HostGroup(output, size: 2, change: options => HostGroup.WithJournal(
            options with
            {
                Configuration = options.Configuration + $"""
                    raft.storage.directory = "{(options.Id == "n1" ? "." : disk.Root)}/{options.Id}"
                    raft.journal.stall-timeout = 30s
                    raft.leader-lease-timeout = 1s

                    """,
            },
            "files"));
        await hosts.StartAsync();
        using var n1 = new HttpClient { BaseAddress = hosts["n1"].Options.Http };
        await hosts.EventuallyAsync(() => EnsureLeaderAsync(n1, "kv"));
        for (var number = 0; number < 500; number++)
        {
            await hosts["n1"].Client.PutAsync("key", "value");
        }

        await hosts.EventuallyAsync(() => EnsureLeaderAsync(n1, "kv"));
        await hosts.ConvergedAsync();
        var before = await StatusAsync(n1, "kv");
        Spawner.Run("fsfreeze", "--freeze", disk.Root);
        var write = hosts["n1"].Client.PutAsync("key", "last");
        try
        {
            await Assert.ThrowsAsync<TimeoutException>(() => write.WaitAsync(TimeSpan.FromSeconds(2.5)));
        }
        finally
        {
            Spawner.Run("fsfreeze", "--unfreeze", disk.Root);
        }

        Assert.Equal(KnownOutcome.Done, (await write).Outcome);
        Assert.Equal(before, await StatusAsync(n1, "kv"));
    }

    private static int ThreadsOf(HostProcess host)
    {
        using var process = Process.GetProcessById(host.ProcessId);
        return process.Threads.Count;
    }

    private static async Task EnsureLeaderAsync(HttpClient host, string group)
    {
        if ((await StatusAsync(host, group)).Role != "leader")
        {
            using var response = await host.PostAsync($"/groups/{group}/leader?to=n1", null);
            Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        }
    }

    private static async Task<(string? Role, long Term)> StatusAsync(HttpClient host, string group)
    {
        using var status = JsonDocument.Parse(await host.GetStringAsync($"/groups/{group}/status"));
        return (status.RootElement.GetProperty("role").GetString(), status.RootElement.GetProperty("term").GetInt64());
    }

    /// <summary>Measures the longest interval without a response during the given time, starting now.</summary>
    private static async Task<TimeSpan> LongestGapAsync(ConcurrentQueue<long> responseTimes, TimeSpan duration)
    {
        responseTimes.Clear();
        var start = Stopwatch.GetTimestamp();
        await Task.Delay(duration);
        long[] times = [start, .. responseTimes.Order(), Stopwatch.GetTimestamp()];
        return times.Skip(1).Zip(times, static (later, earlier) => Stopwatch.GetElapsedTime(earlier, later)).Max();
    }

    private static async Task WriteAsync(
        HttpClient host, string group, ConcurrentQueue<long> responseTimes, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var value = new StringContent("value");
            try
            {
                using var response = await host.PutAsync($"/groups/{group}/kv/key", value, stop);
                if (response.IsSuccessStatusCode)
                {
                    responseTimes.Enqueue(Stopwatch.GetTimestamp());
                }
                else
                {
                    await Task.Delay(20, stop);
                }
            }
            catch (OperationCanceledException)
            {
                // The test is ending, or the request timed out because the host's disk hangs.
            }
        }
    }
}
