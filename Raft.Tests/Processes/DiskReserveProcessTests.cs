using System.Collections.Concurrent;
using Raft.Tests.Processes.Applications;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests writers that never stop against three servers with the default reserve. Each has a disk of 150 MiB, and the heap that
/// .NET takes in a container of 512 MiB.
/// </summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class DiskReserveProcessTests(ITestOutputHelper output)
{
    private const int DiskMebibytes = 150;
    private const int SegmentMebibytes = 16;
    private const int Writers = 4;

    // Half of the disk is the reserve, and the journal is released in whole segments.
    private const int BytesForState = ((DiskMebibytes / 2) - (3 * SegmentMebibytes)) << 20;

    [RootFact]
    public async Task Keys_get_507_on_full_disks_and_are_written_again_after_removals()
    {
        using var group = new HostGroup(output, static options => Limited(HostGroup.WithJournal(options, "files")));
        await group.StartAsync();
        var (host, value) = (group.Hosts[0], new string('x', 500_000));
        await group.EventuallyAsync(async () =>
            Assert.Equal(200, (await host.Client.AdministerAsync(HttpMethod.Put, "/quota?size=1GiB")).Status));

        var stored = await WriteUntilRefusedAsync(group, PutAsync);

        Assert.Contains("less than its reserve", await HealthAsync(), StringComparison.Ordinal);
        await group.EventuallyAsync(async () => Assert.Equal(value, (await host.Client.GetAsync(stored[0])).Text));
        foreach (var key in stored.Skip(1))
        {
            await group.EventuallyAsync(async () =>
                Assert.Equal(200, (await host.Client.AdministerAsync(HttpMethod.Delete, $"/kv/{key}")).Status));
        }

        // The state needs a snapshot, and the room for the next one. The first writes got further, because none existed yet.
        await WriteAgainAsync(group, BytesForState / 2 / value.Length, PutAsync);
        Assert.Contains((await group.ConvergedAsync()).Keys, key => $"{key}".Contains(stored[0], StringComparison.Ordinal));
        AssertNoFailure(group);

        async Task<bool> PutAsync(string key)
        {
            var response = await host.Client.PutAsync(key, value);
            Assert.True(response.Status == 200 || (response.Status == 507 && IsRefusal(response.Text)), response.ToString());
            return response.Status == 200;
        }

        async Task<string> HealthAsync() => string.Concat(
            await Task.WhenAll(group.Hosts.Select(static async one => (await one.Client.GetPathAsync("/health")).Text)));
    }

    [RootFact]
    public async Task Entities_on_full_disks_still_recover_delete_and_back_up_and_then_persist_again()
    {
        using var group = new HostGroup(output, static options => Limited(options) with
        {
            Assembly = "Raft.Tests.dll",
            ProgramDirectory = AppContext.BaseDirectory,
            Command = "accounts",
            Configuration = HostGroup.WithJournal(options, "files").Configuration + "raft.group = entities\n",
        });
        using var http = new HttpClient();
        foreach (var host in group.Hosts)
        {
            host.Start();
        }

        await group.EventuallyAsync(async () => Assert.Equal("0", await SendAsync(HttpMethod.Get, "/accounts/none")));

        var stored = await WriteUntilRefusedAsync(group, PersistAsync);

        Assert.Equal($"{AccountApplication.Events}", await SendAsync(HttpMethod.Get, $"/accounts/{stored[0]}"));
        Assert.Equal("written", await SendAsync(HttpMethod.Post, "/backup"));
        foreach (var id in stored.Skip(1))
        {
            Assert.Equal("deleted", await SendAsync(HttpMethod.Delete, $"/accounts/{id}"));
        }

        // An event has 10,000 bytes, and takes up to a tenth more in the database.
        await WriteAgainAsync(group, BytesForState / (AccountApplication.Events * 11_000), PersistAsync);
        Assert.Equal($"{AccountApplication.Events}", await SendAsync(HttpMethod.Get, $"/accounts/{stored[0]}"));
        AssertNoFailure(group);

        async Task<bool> PersistAsync(string id)
        {
            var result = await SendAsync(HttpMethod.Put, $"/accounts/{id}");
            Assert.True(result == "stored" || IsRefusal(result), result);
            return result == "stored";
        }

        async Task<string> SendAsync(HttpMethod method, string path)
        {
            using var request = new HttpRequestMessage(method, new Uri(group.Hosts[0].Options.Http, path));
            using var response = await http.SendAsync(request);
            return await response.Content.ReadAsStringAsync();
        }
    }

    private static HostOptions Limited(HostOptions options) => DiskTests.OnSmallDisk(options, DiskMebibytes) with
    {
        Environment = options.Environment.Add("DOTNET_GCHeapHardLimit", "0x18000000"),
    };

    private static bool IsRefusal(string text) => text.Contains("raft.admission.disk-reserve", StringComparison.Ordinal);

    /// <summary>
    /// Writes until the group has refused everything for longer than it takes to compact its log. Returns the stored names.
    /// </summary>
    private static async Task<string[]> WriteUntilRefusedAsync(HostGroup group, Func<string, Task<bool>> write)
    {
        var (stored, next, lastStored) = (new ConcurrentQueue<string>(), 0, Environment.TickCount64);
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(async _ =>
        {
            var isStored = true;
            while (isStored || Environment.TickCount64 - Volatile.Read(ref lastStored) < 4000)
            {
                var name = $"first{Interlocked.Increment(ref next)}";
                await group.EventuallyAsync(async () => isStored = await write(name));
                if (isStored)
                {
                    stored.Enqueue(name);
                    Volatile.Write(ref lastStored, Environment.TickCount64);
                }
            }
        }));
        group.Log($"{stored.Count} of {next} writes were stored");
        Assert.InRange(stored.Count, 20, 2 * DiskMebibytes);
        return [.. stored];
    }

    private static async Task WriteAgainAsync(HostGroup group, int count, Func<string, Task<bool>> write)
    {
        for (var number = 0; number < count; number++)
        {
            await group.EventuallyAsync(async () => Assert.True(await write($"second{number}"), $"write {number} was refused"));
        }

        group.Log($"{count} writes were stored after the deletions");
    }

    private static void AssertNoFailure(HostGroup group) => Assert.All(group.Hosts, static host =>
    {
        Assert.False(host.HasExited);
        Assert.DoesNotMatch("OutOfMemory|No space left|disk is full|will restart", host.Output);
    });
}
