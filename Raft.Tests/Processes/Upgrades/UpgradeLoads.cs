using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Clients that write through every process of a group, and remember the responses.</summary>
internal interface IUpgradeLoad : IAsyncDisposable
{
    /// <summary>Waits until each running process has acknowledged further writes.</summary>
    Task ProgressAsync(HostProcess? except = null);

    Task PauseAsync();

    void Resume();

    /// <summary>Requires every acknowledged write to be present and unchanged. The load must be paused.</summary>
    Task CheckAsync();

    /// <summary>Returns the data that a restore must preserve, as a process of any cluster has it.</summary>
    Task<List<string>> ReadContentsAsync(HostProcess host);
}

internal sealed class HostLoad(HostGroup group) : IUpgradeLoad
{
    private readonly WriteLoad _load = new(group.Hosts);

    // Each write picks its host at random, so the chance that this many miss one is negligible.
    public Task ProgressAsync(HostProcess? except) => _load.ProgressAsync(group, writes: 60);

    public Task PauseAsync() => _load.PauseAsync();

    public void Resume() => _load.Resume();

    public async Task CheckAsync()
    {
        _load.Check(await group.ConvergedAsync(_load.LastIndex));
        await _load.CheckListsAsync(group);
        Assert.All(
            (await ReadContentsAsync(group.Hosts[0])).Where(static line => line.StartsWith('w')),
            static line => Assert.Matches(@"^(\S+) value of \1$", line));
        group.Log($"{_load}");
    }

    public async Task<List<string>> ReadContentsAsync(HostProcess host)
    {
        var contents = new List<string>();
        foreach (var key in (await host.Client.ListAsync()).Keys.Keys)
        {
            contents.Add($"{key} {(await host.Client.GetAsync(key, "stale")).Text}");
        }

        return contents;
    }

    public ValueTask DisposeAsync() => _load.DisposeAsync();
}

internal sealed class DepotLoad : IUpgradeLoad
{
    private static readonly string[] Features = ["orders", "ledger", "prices", "counters", "accounts", "raft/locks"];

    private readonly HostGroup _group;
    private readonly ConcurrentQueue<Write> _acknowledged = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _turns;
    private readonly Task[] _clients;

    public DepotLoad(HostGroup group)
    {
        _group = group;
        _turns = new SemaphoreSlim(group.Hosts.Count);
        _clients = [.. group.Hosts.Select(host => Task.Run(() => WriteAsync(host)))];
    }

    public Task ProgressAsync(HostProcess? except)
    {
        var before = _acknowledged.Count;
        var expected = _group.Hosts.Where(host => host.IsRunning && host != except)
            .SelectMany(static host => Features.Select(feature => (host, feature))).ToArray();
        return Poll.UntilPassedAsync(() =>
        {
            Assert.Empty(expected.Except(_acknowledged.Skip(before).Select(static write => (write.Host, write.Feature))));
            return Task.CompletedTask;
        });
    }

    public Task PauseAsync() => Task.WhenAll(_clients.Select(_ => _turns.WaitAsync()));

    public void Resume() => _turns.Release(_clients.Length);

    public async Task CheckAsync()
    {
        using var depot = new DepotClient(_group.Hosts[0]);
        await Poll.UntilPassedAsync(async () =>
        {
            Assert.Equal(0, (int)(await depot.ReadAsync("GET /raft/timers"))["groups"]![0]!["pending"]!);
            Assert.Equal(0, (int)(await depot.ReadAsync("GET /raft/outbox"))["groups"]![0]!["undelivered"]!);
        });
        await Parallel.ForEachAsync(_acknowledged, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (write, _) =>
        {
            if (write.Feature == "raft/locks")
            {
                var holder = Assert.Single((await depot.ReadAsync($"GET /locks/{write.Id}"))["holders"]!.AsArray());
                Assert.Equal((long)JsonNode.Parse(write.Response)!["token"]!, (long)holder!["token"]!);
                return;
            }

            Assert.Equal(write.Response, await depot.SendAsync($"GET /{write.Feature}/{write.Id}"));
            if (write.Feature == "orders")
            {
                Assert.Equal(write.Response, await depot.SendAsync($"POST /orders/{write.Id}"));
                Assert.Equal(1, (await depot.AwaitDeliveryAsync(write.Id)).Shipments);
            }
        });
        _group.Log($"{_acknowledged.Count} acknowledged writes are unchanged");
    }

    public async Task<List<string>> ReadContentsAsync(HostProcess host)
    {
        using var depot = new DepotClient(host);
        var locks = _acknowledged.Where(static write => write.Feature == "raft/locks")
            .Select(static write => $"locks/{write.Id}");
        var contents = new List<string>();
        foreach (var path in locks.Concat(["orders", "ledger", "prices", "accounts"]))
        {
            contents.Add(await depot.SendAsync($"GET /{path}"));
        }

        return contents;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        Resume();
        await Task.WhenAll(_clients);
        _stop.Dispose();
        _turns.Dispose();
    }

    private async Task WriteAsync(HostProcess host)
    {
        using var depot = new DepotClient(host);
        for (var number = 0; !_stop.IsCancellationRequested; number++)
        {
            var (feature, id) = (Features[number % Features.Length], $"{host.Id}-{number / Features.Length}");
            await _turns.WaitAsync();
            var response = await depot.TrySendAsync($"POST /{feature}/{id}{(feature == "raft/locks" ? "?ttl-ms=86400000" : "")}");
            if (response.Status == 200)
            {
                _acknowledged.Enqueue(new Write(host, feature, id, response.Text));
            }

            _turns.Release();

            // Leaves CPU time for the process that is starting.
            await Task.Delay(50);
        }
    }

    private sealed record Write(HostProcess Host, string Feature, string Id, string Response);
}
