using System.Globalization;

namespace Raft.Tests.Processes;

/// <summary>
/// Runs three processes of test/Applications/market, which uses two groups, a dictionary, locks and entities.
/// </summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class MarketTests(ITestOutputHelper output) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly string[] Counters = ["stock/tea", "orders/ann", "orders/bob", "prices/tea", "visits/ann"];

    private readonly HttpClient _http = new() { Timeout = Timeout };
    private readonly Dictionary<string, long> _acknowledged = Counters.ToDictionary(static path => path, static _ => 0L);
    private readonly HostGroup _group = new(output, static options =>
        options with { ProgramDirectory = AppContext.BaseDirectory, Assembly = "Raft.Tests.dll", Command = "market" });

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Every_feature_survives_a_rolling_restart_and_kills_on_one_Raft_port()
    {
        foreach (var host in _group.Hosts)
        {
            host.SetEnvironment(host.Options.Environment.SetItems(new Dictionary<string, string>
            {
                ["ASPNETCORE_URLS"] = host.Options.Http.ToString(),
                ["Logging__LogLevel__Default"] = "Warning",
                ["Raft__ServerId"] = host.Id,
                ["Raft__Servers"] = string.Join(',', _group.Hosts.Select(member => $"{member.Id}@{_group.AddressOf(member)}")),
            }));
            host.Start();
        }

        await AwaitReadinessAsync();
        await IncrementAllAsync(_group.Hosts[0]);
        Assert.All(_group.Hosts, host => Assert.Equal(
            new[] { host.Options.Http.Port, _group.AddressOf(host).Port!.Value }.Order(), ListeningPortsOf(host).Order()));

        foreach (var (host, other) in _group.Hosts.Zip(_group.Hosts.Skip(1).Append(_group.Hosts[0])))
        {
            Assert.Equal(0, await host.TerminateAsync());
            await IncrementAllAsync(other);
            host.Start();
            await AwaitReadinessAsync();
        }

        _group.Hosts[0].Kill();
        await IncrementAllAsync(_group.Hosts[1]);
        Array.ForEach([.. _group.Hosts.Skip(1)], static host => host.Kill());
        Array.ForEach([.. _group.Hosts], static host => host.Start());
        await AwaitReadinessAsync();
        await IncrementAllAsync(_group.Hosts[0]);
    }

    public void Dispose()
    {
        _http.Dispose();
        _group.Dispose();
    }

    private static IEnumerable<int> ListeningPortsOf(HostProcess host)
    {
        const string Listening = "0A";
        var sockets = new DirectoryInfo($"/proc/{host.ProcessId}/fd").GetFileSystemInfos()
            .Select(static file => file.LinkTarget).ToHashSet();
        return new[] { "/proc/net/tcp", "/proc/net/tcp6" }.Where(File.Exists).SelectMany(File.ReadLines)
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(columns => columns[3] == Listening && sockets.Contains($"socket:[{columns[9]}]"))
            .Select(static columns => Convert.ToInt32(columns[1].Split(':')[1], 16));
    }

    private Task<TimeSpan> AwaitReadinessAsync() => _group.EventuallyAsync(
        () => Task.WhenAll(_group.Hosts.Select(host => _http.GetStringAsync($"{host.Options.Http}ready"))), Timeout);

    /// <summary>
    /// Increments every counter. Each new count must exceed the last acknowledged one by 1, plus at most the number of
    /// requests whose outcome is unknown.
    /// </summary>
    private async Task IncrementAllAsync(HostProcess host)
    {
        foreach (var path in Counters)
        {
            var (count, attempts) = (0L, 0);
            await _group.EventuallyAsync(
                async () =>
                {
                    attempts++;
                    using var response = await _http.PostAsync($"{host.Options.Http}{path}", null);
                    count = long.Parse(
                        await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(), CultureInfo.InvariantCulture);
                },
                Timeout);
            Assert.InRange(count, _acknowledged[path] + 1, _acknowledged[path] + attempts);
            _acknowledged[path] = count;
        }
    }
}
