using System.Text.Json;

namespace Raft.Tests.Processes;

/// <summary>Tests what happens to a lock when the servers of its group are killed.</summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class LockTests(ITestOutputHelper output)
{
    private const int TimeToLive = 10_000;

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Lock_survives_a_leader_crash_and_a_group_outage_longer_than_its_TTL()
    {
        using var group = NewGroup();
        await group.StartAsync();
        var held = await AcquireAsync(group, "a");

        var leader = await group.LeaderAsync();
        leader.Kill();
        await RenewAsync(group, held);
        Array.ForEach([.. group.Hosts], static host => host.Kill());

        // The outage must outlast the TTL: the group's clock does not advance while the group is down.
        await Task.Delay(TimeToLive + 1000);
        Array.ForEach([.. group.Hosts], static host => host.Start());
        await RenewAsync(group, held);

        // The lock is no longer renewed, so it expires.
        var next = await AcquireAsync(group, "b");
        Assert.True(next > held);
    }

    private HostGroup NewGroup() => new(output, static options => options with
    {
        Configuration = options.Configuration + "raft.groups.kv {}\nraft.groups.locks {}\nhost.lock-groups = [locks]\n",
    });

    /// <summary>Acquires the lock, and returns its fencing token.</summary>
    private static async Task<long> AcquireAsync(HostGroup group, string owner)
    {
        var path = $"/locks/l?owner={owner}&ttl-ms={TimeToLive}&wait-ms={TimeToLive}";
        var token = 0L;
        await group.EventuallyAsync(async () =>
        {
            var response = await SendAsync(group, HttpMethod.Post, path);
            Assert.Equal(200, response.Status);
            using var body = JsonDocument.Parse(response.Text);
            token = body.RootElement.GetProperty("token").GetInt64();
        });
        return token;
    }

    /// <summary>
    /// Renews the lock as soon as there is a leader. A lost lock can never be renewed, so retrying cannot hide a loss.
    /// </summary>
    private static async Task RenewAsync(HostGroup group, long token) => await group.EventuallyAsync(async () =>
    {
        var response = await SendAsync(group, HttpMethod.Put, $"/locks/l?owner=a&token={token}");
        Assert.Equal(200, response.Status);
    });

    private static Task<HostResponse> SendAsync(HostGroup group, HttpMethod method, string path) =>
        group.Hosts.First(static host => host.IsRunning).Client.AdministerAsync(method, path);
}
