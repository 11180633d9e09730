using Raft.Tests.Infrastructure;
using Raft.Tests.Processes.Shop;

namespace Raft.Tests.Processes;

/// <summary>Tests rolling upgrades under load of an application whose record types change between releases.</summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ReleaseTests : IDisposable
{
    // Enough commands for the first release to write snapshots, which the later releases must read.
    private const int FirstCommands = 300;

    private static readonly string[] Servers = ["127.31.88.1:24054", "127.31.88.2:24054", "127.31.88.3:24054"];

    private readonly ITestOutputHelper _output;
    private readonly TemporaryDirectory _directory = new();
    private readonly HostProcess[] _servers;

    public ReleaseTests(ITestOutputHelper output)
    {
        _output = output;
        _servers = [.. Servers.Select((address, index) => new HostProcess(new HostOptions
        {
            Id = $"n{index + 1}",
            Assembly = "Raft.Tests.dll",
            ProgramDirectory = AppContext.BaseDirectory,
            Directory = _directory[$"n{index + 1}"],
            Http = new Uri("http://127.0.0.1:1"),
            Configuration = Configuration(index + 1, address),
        }))];
    }

    public void Dispose()
    {
        foreach (var server in _servers)
        {
            server.Dispose();
            _output.WriteLine($"== {server.Id}\n{server.Output}\n{server.Error}");
        }

        _directory.Dispose();
    }

    /// <summary>
    /// The steps are: add a property; roll back while it is unused; use it; remove it and add a type; change a command's meaning
    /// and the snapshot format. Clients are upgraded before or after the servers.
    /// </summary>
    [Fact]
    public async Task Group_under_load_survives_rolling_upgrades_through_four_releases_and_a_rollback()
    {
        await DeployAsync(release: 1);
        var counted = 0L;
        await using (var first = new ShopLoad(1, Servers))
        {
            await first.ProgressAsync(FirstCommands);
            await DeployAsync(release: 2);
            await first.ProgressAsync();
            await DeployAsync(release: 1);
            await first.ProgressAsync();
            await DeployAsync(release: 2);
            await using var second = new ShopLoad(2, Servers);
            await Task.WhenAll(first.ProgressAsync(), second.ProgressAsync());
            await DeployAsync(release: 3);
            await Task.WhenAll(first.ProgressAsync(), second.ProgressAsync());
            counted += await first.StopAsync() + await second.StopAsync();
        }

        await using var last = new ShopLoad(4, Servers);
        await last.CancelAsync(7);
        await last.ProgressAsync();

        // Quick restarts leave no time for a consistency check, and the snapshots of release 4 cannot be compared.
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!_servers.Any(static server => server.Output.Contains(" were equal at ", StringComparison.Ordinal)))
        {
            await Task.Delay(100, deadline.Token);
        }

        await DeployAsync(release: 4);
        await last.WaitForDozensAsync();
        counted += await last.StopAsync();

        Assert.Equal(counted, await last.TotalAsync());
        Assert.All(_servers, static server => Assert.DoesNotContain(" at entry ", server.Output, StringComparison.Ordinal));
        Assert.All(_servers, static server => Assert.DoesNotContain(" differed ", server.Output, StringComparison.Ordinal));
    }

    private static string Configuration(int number, string address) => $$"""
        raft {
          group = shop
          server-id = n{{number}}
          servers = [{{string.Join(", ", Servers.Select(static (server, index) =>
              $"{{ id = n{index + 1}, address = \"akka.tcp://raft@{server}\" }}"))}}]
          storage.directory = data
          integrity { check-interval = 500ms }
          snapshots { threshold-entries = 64, trailing-entries = 16, interval = 500ms }
        }
        akka {
          loglevel = INFO
          actor.provider = remote
          remote.dot-netty.tcp { hostname = {{address.Split(':')[0]}}, port = {{address.Split(':')[1]}} }
          remote.log-remote-lifecycle-events = off
        }
        """;

    /// <summary>
    /// Waits until the server's most recent process has finished starting. Before that, SIGTERM ends it without a graceful
    /// shutdown.
    /// </summary>
    private static async Task AwaitStartAsync(HostProcess server)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!server.Output.Split("-- pid ")[^1].Contains("Application started", StringComparison.Ordinal))
        {
            await Task.Delay(20, timeout.Token);
        }
    }

    /// <summary>Starts each server with the given release, restarting running servers one at a time.</summary>
    private async Task DeployAsync(int release)
    {
        foreach (var server in _servers)
        {
            if (server.IsRunning)
            {
                await AwaitStartAsync(server);
                Assert.Equal(0, await server.TerminateAsync());
            }

            server.RunAs($"shop{release}");
            server.Start();
        }
    }
}
