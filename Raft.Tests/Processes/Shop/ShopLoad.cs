using Akka.Configuration;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Shop;

/// <summary>
/// Clients of one release of the shop. They reserve items continuously, and sum the results. Any failure stops them and fails
/// the test.
/// </summary>
internal sealed class ShopLoad : IAsyncDisposable
{
    private const string Item = "nail";
    private const int Customers = 4;
    private const int DefaultCommands = 50;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly ActorSystem _system;
    private readonly RaftClient _client;
    private readonly CancellationTokenSource _end = new();
    private readonly Task[] _customers;
    private readonly Func<object> _reserve;
    private long _counted;
    private long _completed;
    private long _dozens;

    /// <summary>Starts the clients.</summary>
    /// <param name="release">The one-based release number.</param>
    /// <param name="servers">The servers' addresses.</param>
    public ShopLoad(int release, IEnumerable<string> servers)
    {
        _reserve = release switch
        {
            1 => static () => new Release1.Reserve(Item, 1),
            2 => static () => new Release2.Reserve(Item, 1, "ann"),
            _ => static () => new Release3.Reserve(1, Item),
        };
        _system = ActorSystem.Create("customers", ShopServer.ConfigurationOf(release)
            .WithFallback(ConfigurationFactory.ParseString(
                """
                akka { loglevel = WARNING, actor.provider = remote, remote.log-remote-lifecycle-events = off }
                akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
                """))
            .WithFallback(RaftRemoting.Defaults));
        var settings = new RaftClientSettings
        {
            Group = "shop",
            Contacts = [.. servers.Select(static address => $"akka.tcp://raft@{address}")],
            Timeout = Timeout,
        };
        _client = RaftClient.Start(_system, settings);
        _customers = [.. Enumerable.Range(0, Customers).Select(_ => Task.Run(ReserveAsync))];
    }

    /// <summary>Waits until the given number of additional commands have completed.</summary>
    public Task ProgressAsync(int commands = DefaultCommands)
    {
        var goal = Interlocked.Read(ref _completed) + commands;
        return UntilAsync(() => Interlocked.Read(ref _completed) >= goal);
    }

    /// <summary>
    /// Waits until enough commands have been applied under state machine version 1, which counts items in dozens.
    /// </summary>
    public Task WaitForDozensAsync() => UntilAsync(() => Interlocked.Read(ref _dozens) >= DefaultCommands);

    /// <summary>
    /// Cancels reservations with the command that release 3 added. The group must still be counting single items, not dozens.
    /// </summary>
    public async Task CancelAsync(int count)
    {
        await _client.ApplyAsync(new Release3.Cancel(Item, count));
        Interlocked.Add(ref _counted, -count);
    }

    /// <summary>Stops the clients, and returns the total of their results.</summary>
    public async Task<long> StopAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(_customers);
        return _counted;
    }

    /// <summary>Reads the group's total.</summary>
    public async Task<long> TotalAsync() => Assert.IsType<long>((await _client.ReadAsync(Item)).Result);

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAny(Task.WhenAll(_customers));
        await _system.Terminate();
        _end.Dispose();
    }

    private static int Added(Applied applied) => applied.Result switch
    {
        Release1.Reserved or Release2.Reserved or Release3.Reserved => 1,
        Release4.Reserved reserved => reserved.Added,
        var other => throw new InvalidOperationException($"entry {applied.Index} returned the unexpected result '{other}'"),
    };

    private async Task ReserveAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            var added = Added(await _client.ApplyAsync(_reserve()));
            Interlocked.Add(ref _counted, added);
            Interlocked.Increment(ref _completed);
            if (added == 12)
            {
                Interlocked.Increment(ref _dozens);
            }
        }
    }

    /// <summary>Waits for a condition, and throws if a client fails first.</summary>
    private Task UntilAsync(Func<bool> condition) => Poll.UntilAsync(
        async () =>
        {
            await Task.WhenAll(_customers.Where(static customer => customer.IsFaulted));
            return condition();
        },
        Timeout);
}
