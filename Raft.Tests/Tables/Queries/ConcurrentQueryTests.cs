using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tables.Queries;
using Raft.Tables.Serving;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Queries;

/// <summary>Tests typed queries on real threads. The simulation's LongQueries covers their views beside faults.</summary>
[Trait("Category", LongTest.Category)]
public sealed class ConcurrentQueryTests : IAsyncLifetime
{
    private const int Rows = 6000;
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource _release = new();
    private readonly Channel<string> _events = Channel.CreateUnbounded<string>();
    private WebApplication _app = null!;
    private RaftClient _group = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _release.TrySetResult();
        await _app.StopAsync();
        await _app.DisposeAsync();
    }

    [Fact]
    public async Task Query_sees_one_state_while_commands_and_other_queries_go_on()
    {
        await StartAsync();
        var random = new Random(1);
        var model = new SortedDictionary<int, int>(Enumerable.Range(0, Rows).ToDictionary(static key => key));
        var paused = new List<(string Expected, Task<string?> Actual)>();
        for (var round = 0; round < 5; round++)
        {
            paused.Add((Describe(model, model.OrderBy(static row => row.Value)), ReadAsync(PauseAndDescribe)));
            await ExpectAsync("paused");
            var changes = Enumerable.Range(0, 300).Select(_ => (random.Next(2 * Rows), random.Next(-50, 100))).ToList();
            changes.ForEach(change => Change(change, model.Remove, (key, value) => model[key] = value));
            await ApplyAsync(data => changes.ForEach(change => Change(change, data.Remove, (key, value) => data[key] = value)));
            Assert.Equal($"{model.Count}", await ReadAsync(static numbers => $"{numbers.Data.Count}"));
        }

        // A query that is preempted runs again on a later state.
        var latest = Describe(model, model.OrderBy(static row => row.Value));
        _release.SetResult();
        await Task.WhenAll(paused.Select(static query => query.Actual));
        Assert.All(paused, query => Assert.Contains(query.Actual.Result, new[] { query.Expected, latest }));
        Assert.Contains(paused, static query => query.Actual.Result == query.Expected);

        string PauseAndDescribe(Numbers numbers)
        {
            Pause();
            return Describe(numbers.Data.Reverse().AsEnumerable().Reverse(), numbers.ByValue);
        }
    }

    [Fact]
    public async Task Flood_of_long_queries_leaves_short_ones_of_the_same_type_served()
    {
        await StartAsync();
        var flood = Enumerable.Range(0, 40).Select(_ => ReadAsync(numbers =>
        {
            var sum = numbers.Data.Values.Sum();
            Pause();
            return $"{sum}";
        })).ToList();
        await ExpectAsync("paused");

        Assert.Equal("7", await ReadAsync(static numbers => $"{numbers.Data[7]}"));
        Assert.InRange(_events.Reader.Count, 0, QueryWorkers.OnThreads.MaxLongPerType - 1);

        _release.SetResult();
        Assert.All(await Task.WhenAll(flood), static sum => Assert.Equal($"{Rows * (Rows - 1) / 2}", sum));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Endless_query_ends_at_its_deadline_or_when_it_is_cancelled(bool isCancelled)
    {
        await StartAsync();
        using var caller = new CancellationTokenSource();
        var read = await RepeatUntilBegunAsync(
            timeout => _group.ReadAsync(ToQuery(ReadForever), timeout: timeout, cancellationToken: caller.Token),
            isCancelled ? 10 * Timeout : ShortTimeout);
        await ExpectAsync("started");
        if (isCancelled)
        {
            await caller.CancelAsync();
        }

        await ExpectAsync("ended");
        await Assert.ThrowsAnyAsync<Exception>(() => read);

        string ReadForever(Numbers numbers)
        {
            _events.Writer.TryWrite("started");
            var cause = Record.Exception(() => SpinWait.SpinUntil(() => numbers.Data[1] != 1));
            _events.Writer.TryWrite("ended");
            return $"a partial result after {cause}";
        }
    }

    [Fact]
    public async Task Hanging_queries_take_a_limited_number_of_threads_and_show_in_health()
    {
        await StartAsync();
        var hang = ToQuery(_ => Pause());
        var reads = await RepeatUntilBegunAsync(
            timeout => Task.WhenAll(Enumerable.Range(0, 30).Select(_ => _group.ReadAsync(hang, timeout: timeout))), ShortTimeout);
        await Assert.ThrowsAsync<RaftRequestException>(() => reads);

        Assert.InRange(_events.Reader.Count, 1, HandlerFaults.MaxHangingPerType);
        Assert.Equal(Rows, await _group.ReadAsync(new CountNumbers(), timeout: Timeout));
        await AwaitHealthAsync(isHanging: true);

        _release.SetResult();
        await AwaitHealthAsync(isHanging: false);
        Assert.Equal("again", await ReadAsync(static _ => "again"));
    }

    [Fact]
    public async Task Slow_query_is_logged_with_its_type_and_its_rows()
    {
        using var log = new AwaitedLog("ran the slow query", Timeout);
        await StartAsync();
        _app.Services.GetRequiredService<ILoggerFactory>().AddProvider(log);

        await ReadAsync(static numbers =>
        {
            Thread.Sleep(TimeSpan.FromSeconds(1.1));
            return $"{numbers.Data.Values.Sum()}";
        });

        Assert.Matches($@"ReadScript for \d+ ms, in which it read {Rows} rows", await log.NextAsync());
    }

    private static void Change((int Key, int Value) change, Func<int, bool> remove, Action<int, int> put)
    {
        if (change.Value < 0)
        {
            remove(change.Key);
        }
        else
        {
            put(change.Key, change.Value);
        }
    }

    private static string Describe(IEnumerable<KeyValuePair<int, int>> byKey, IEnumerable<KeyValuePair<int, int>> byValue) =>
        $"{byKey.Concat(byValue).Aggregate(0, static (hash, row) => HashCode.Combine(hash, row.Key, row.Value))}";

    private static ReadScript ToQuery(Func<Numbers, string?> script) =>
        new(Scripts.Command<Numbers>((numbers, _) => script(numbers)).Number);

    private string? Pause()
    {
        _events.Writer.TryWrite("paused");
        _release.Task.Wait();
        return null;
    }

    /// <summary>Returns a request whose handler has begun. On a busy machine, a query may expire before that.</summary>
    private async Task<Task> RepeatUntilBegunAsync(Func<TimeSpan, Task> send, TimeSpan timeout)
    {
        var request = send(timeout);
        await Task.WhenAny(request, _events.Reader.WaitToReadAsync().AsTask());
        return _events.Reader.Count > 0 || timeout > Timeout ? request : await RepeatUntilBegunAsync(send, 2 * timeout);
    }

    private async Task ExpectAsync(string name) =>
        Assert.Equal(name, await _events.Reader.ReadAsync().AsTask().WaitAsync(Timeout));

    private Task<string?> ReadAsync(Func<Numbers, string?> script) => _group.ReadAsync(ToQuery(script), timeout: Timeout);

    private Task<string?> ApplyAsync(Action<Table<int, int>> change)
    {
        var command = Scripts.Command<Numbers>((numbers, _) =>
        {
            change(numbers.Data);
            return null;
        });
        return _group.ApplyAsync(command, Timeout);
    }

    private async Task AwaitHealthAsync(bool isHanging)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        var health = _app.Services.GetRequiredService<HealthCheckService>();
        while (isHanging != (await health.CheckHealthAsync(deadline.Token)).Entries.Values.Any(NamesQuery))
        {
            await Task.Delay(50, deadline.Token);
        }

        static bool NamesQuery(HealthReportEntry entry) =>
            $"{entry.Description}".Contains("ReadScript", StringComparison.Ordinal);
    }

    private async Task StartAsync()
    {
        var builder = WebApplication.CreateBuilder(["--environment=Development", "--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer().AddGroup<Numbers>("numbers"));
        _app = builder.Build();
        await _app.StartAsync();
        _group = _app.Services.GetRequiredService<RaftClient>();
        foreach (var keys in Enumerable.Range(0, Rows).Chunk(1000))
        {
            await ApplyAsync(data => Array.ForEach(keys, key => data[key] = key));
        }
    }

    internal sealed record CountNumbers : IRaftQuery<long>;

    internal sealed class Numbers : Scripted<Table<int, int>>
    {
        public Numbers()
        {
            ByValue = Index(static all => all, "value", static value => value);
            Query<CountNumbers, long>(_ => State.Count);
        }

        public TableIndex<int, int, int> ByValue { get; }
    }
}
