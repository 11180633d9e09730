using System.Text;
using Akka.Actor.Dsl;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Hosting;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Collections;

/// <summary>
/// Tests the dictionary against only the real state machine and change feed, so that a test controls what happens between
/// requests.
/// </summary>
public sealed class DictionaryTests : IDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("dictionary", "akka { loglevel = OFF, stdout-loglevel = OFF }");
    private readonly CancellationTokenSource _timeout = new(CollectionsGroup.Timeout);
    private readonly RaftClient _client;
    private ChangeFeed _feed = new(1 << 20);
    private KeyValueStateMachine _machine;
    private Func<IRaftRequest, RaftFailure?> _intercept = static _ => null;
    private long _index = 1;
    private ChangeSource _source = new(new GroupIdentity(1));

    public DictionaryTests()
    {
        _machine = new KeyValueStateMachine(_feed);
        var actor = _system.ActorOf(actor => actor.Receive<ClientRequest>((clientRequest, context) =>
        {
            var response = _intercept(clientRequest.Request) ?? Respond(clientRequest.Request);
            context.Sender.Tell(clientRequest.Poll?.Check(response) ?? response);
        }));
        _client = new RaftClient(actor, CollectionsGroup.Timeout);
    }

    public void Dispose()
    {
        _timeout.Dispose();
        _system.Dispose();
    }

    [Fact]
    public async Task Conditional_write_is_applied_only_if_its_condition_holds()
    {
        var strings = Open<string, string>();
        Assert.True(await strings.TryAddAsync("a", "1"));
        Assert.False(await strings.TryAddAsync("a", "2"));
        var first = (await strings.GetAsync("a"))!;
        Assert.Equal("1", first.Value);
        Assert.True(await strings.RemoveAsync("a"));
        Assert.False(await strings.RemoveAsync("a"));
        Assert.Null(await strings.GetAsync("a"));

        var again = await strings.SetAsync("a", "1");

        Assert.False(await strings.TryUpdateAsync("a", "3", first.Version));
        Assert.False(await strings.TryCommitAsync(change => change.Set("b", "x").Require("a", first.Version)));
        Assert.False(await strings.TryCommitAsync(change => change.Set("b", "x").Remove("a", ifVersion: 0)));
        Assert.True(await strings.TryCommitAsync(change => change.Set("b", "", ifVersion: 0).Require("a", again)));
        Assert.True(await strings.TryUpdateAsync("a", "4", again));
        Assert.Equal(["[a, 4]", "[b, ]"], (await strings.GetAllAsync()).Value.Select(static entry => entry.ToString()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task GetAllAsync_returns_a_consistent_view_when_keys_change_between_pages(bool isCompacted)
    {
        var (large, reads) = (new string('x', 40_000), 0);
        Commit(("a", large), ("b", "old"), ("y", large), ("z", "old"));
        _intercept = request =>
        {
            if (request is Read && ++reads == 2)
            {
                Commit(("a", null), ("aa", "new"), ("b", "new"), ("z", "new"));
                _feed.Restored(isCompacted ? ++_index : 0);
            }
            else if (request is ReadChanges && !isCompacted)
            {
                Commit(("b", "too late"));
            }

            return null;
        };

        var (all, version) = await Open<string, string>().GetAllAsync();

        Assert.Equal(["aa", "b", "y", "z"], all.Keys);
        Assert.Equal(["new", "new", large, "new"], all.Values);
        Assert.Equal(isCompacted ? (3, 6) : (2, 5), (reads, version));
    }

    [Fact]
    public async Task Watch_survives_a_timeout_and_reports_the_difference_after_changes_are_compacted()
    {
        var (strings, requests) = (Open<string, string>(), 0);
        _intercept = _ => ++requests is 1 ? new DeadlineExceeded(RaftOutcome.NotDone, 1, "silence") : null;
        Commit(("kept", "1"), ("gone", "1"));
        await using var watch = strings.WatchAsync().GetAsyncEnumerator(_timeout.Token);
        Assert.Equal("gone=1 kept=1", await StepAsync());
        Commit(("changed", "1"), ("empty", ""), ("never", null));
        Assert.Equal("changed=1 empty=", await StepAsync());

        Commit(("changed", "2"), ("gone", null));
        Commit(("changed", "3"));
        _feed.Restored(++_index);

        Assert.Equal("changed=3 -gone", await StepAsync());
        Commit(("kept", null));
        Assert.Equal("-kept", await StepAsync());
        var strict = CollectionsGroup.TakeAsync(strings.WatchAfterAsync(2), 1);
        Assert.IsType<ChangesCompacted>((await Assert.ThrowsAsync<RaftRequestException>(() => strict)).Failure);
        await _timeout.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(StepAsync);

        async Task<string> StepAsync()
        {
            Assert.True(await watch.MoveNextAsync());
            var change = watch.Current;
            var text = change.IsRemoved ? $"-{change.Key}" : $"{change.Key}={change.Value}";
            return change.IsLast ? text : $"{text} {await StepAsync()}";
        }
    }

    [Fact]
    public async Task Watch_reports_the_difference_if_the_group_is_replaced_before_its_first_poll()
    {
        Commit(("old", "1"));
        await using var watch = Open<string, string>().WatchAsync().GetAsyncEnumerator(_timeout.Token);
        Assert.True(await watch.MoveNextAsync());

        ReplaceGroup();
        Commit(("first", "1"));
        Commit(("second", "1"));

        foreach (var expected in new[] { ("first", false), ("second", false), ("old", true) })
        {
            Assert.True(await watch.MoveNextAsync());
            Assert.Equal(expected, (watch.Current.Key, watch.Current.IsRemoved));
        }
    }

    [Fact]
    public async Task GetAllAsync_starts_again_if_the_group_is_replaced_between_pages()
    {
        var large = new string('x', 200_000);
        Commit(("a", large));
        Commit(("b", large));
        var reads = 0;
        _intercept = request =>
        {
            if (request is Read && ++reads == 2)
            {
                ReplaceGroup();
                Commit(("c", "new"));
            }

            return null;
        };

        Assert.Equal(["c"], (await Open<string, string>().GetAllAsync()).Value.Keys);
    }

    [Fact]
    public async Task Watch_starts_although_the_feed_is_compacted_faster_than_the_dictionary_is_read()
    {
        var large = new string('x', 40_000);
        var keys = Enumerable.Range(10, 40).Select(static number => $"key-{number}").ToList();
        keys.ForEach(key => Commit((key, large)));
        var writes = 0;
        _intercept = request =>
        {
            if (request is Read)
            {
                // The change feed retains 1 MiB, so it overflows after about ten page reads.
                Commit(("busy", $"{++writes}:{large}{large}"));
            }

            return null;
        };
        var client = new RaftClient(_client.Actor, _client.Settings with { WatchTimeout = TimeSpan.FromSeconds(1) });

        var first = await CollectionsGroup.TakeAsync(new ReplicatedDictionary<string, string>(client, "d").WatchAsync(), 41);

        Assert.Equal([.. keys, "busy"], first.Select(static change => change.Key));
        Assert.StartsWith($"{writes}:", first[^1].Value, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Watch_fails_with_the_reason_when_the_group_stays_unavailable(bool beforeFirstStep)
    {
        Commit(("kept", "1"));
        _intercept = request =>
            beforeFirstStep || request is ReadChanges ? new DeadlineExceeded(RaftOutcome.NotDone, 1, "silence") : null;
        var client = new RaftClient(_client.Actor, _client.Settings with { WatchTimeout = TimeSpan.FromMilliseconds(300) });
        var watch = new ReplicatedDictionary<string, string>(client, "d").WatchAsync();

        var failed = await Assert.ThrowsAsync<RaftRequestException>(() => CollectionsGroup.TakeAsync(watch, 2));

        Assert.Contains("silence", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task GetAsync_passes_its_consistency_and_staleness_bound_to_the_read()
    {
        var reads = new List<(ReadConsistency, double?)>();
        _intercept = request =>
        {
            reads.Add((((Read)request).Consistency, ((Read)request).MaxStaleness?.TotalSeconds));
            return null;
        };

        await Open<int, int>().GetAsync(1);
        await Open<int, int>().GetAsync(1, ReadConsistency.Stale);
        await Open<int, int>().GetAsync(1, TimeSpan.FromSeconds(2));

        Assert.Equal([(ReadConsistency.Linearizable, null), (ReadConsistency.Stale, null), (ReadConsistency.Bounded, 2)], reads);
    }

    [Fact]
    public async Task Keys_and_values_are_stored_in_the_documented_format()
    {
        await Open<long, Price>().SetAsync(-7, new Price(1.50m));
        await Open<Guid, byte[]>().SetAsync(Guid.AllBitsSet, [65]);
        await new ReplicatedDictionary<string, string>(_client, "dd").SetAsync("of another", "dictionary");

        Assert.Equal(
            ["""[-7, {"Amount":1.50}]""", "[ffffffff-ffff-ffff-ffff-ffffffffffff, A]"],
            (await Open<string, string>().GetAllAsync()).Value.Select(static entry => entry.ToString()));
        Assert.Equal(new NextPrice(1.5m), (await Open<int, NextPrice>().GetAsync(-7))!.Value);
        var unreadable = await Assert.ThrowsAsync<InvalidDataException>(() => Open<int, int>().GetAsync(-7));
        Assert.Equal("d/-7", unreadable.Data["Key"]);
        Assert.DoesNotContain("-7", unreadable.Message);
        await Assert.ThrowsAsync<InvalidDataException>(() => Open<int, string>().GetAllAsync());
    }

    [Fact]
    public async Task Unsupported_types_and_invalid_names_keys_and_values_are_rejected()
    {
        var strings = Open<string, string>();
        Assert.Throws<NotSupportedException>(Open<decimal, int>);
        Assert.Throws<NotSupportedException>(Open<int, object>);
        Assert.Throws<ArgumentException>(() => new ReplicatedDictionary<int, int>(_client, "a/b"));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => strings.SetAsync("\ud800", ""));
        await Assert.ThrowsAsync<ArgumentNullException>(() => strings.SetAsync("a", null!));
        await Assert.ThrowsAsync<ArgumentException>(() => strings.TryCommitAsync(static all => all.Set("a", "").Remove("a")));
        var large = await Assert.ThrowsAsync<RaftRequestException>(() => strings.SetAsync("a", new string('x', 2 << 20)));
        Assert.Equal(RaftOutcome.NotDone, large.Outcome);
        Assert.Empty((await strings.GetAllAsync()).Value);
    }

    [Fact]
    public async Task Transaction_encoding_is_pinned_and_a_malformed_transaction_changes_nothing()
    {
        var (put, delete) = (KeyValueCommand.Put("d/a"u8.ToArray(), new byte[] { 65 }), KeyValueCommand.Delete(new byte[] { 9 }));
        var whole = KeyValueTransaction.Encode([put, delete]);
        byte[][] damaged =
        [
            .. Enumerable.Range(0, whole.Length).Select(length => whole[..length]),
            [.. whole, 0],
            [2, 128, 255, 255, 255, 127],
            KeyValueTransaction.Encode([put, put]),
        ];

        Assert.Equal("028002" + "0902010003642F610141" + "050202000109", Convert.ToHexString(whole));
        Assert.All(damaged, bytes => Assert.Equal(KeyValueResultKind.Malformed, KeyValueResult.Decode(Apply(bytes))!.Kind));
        Assert.Empty((await Open<string, string>().GetAllAsync()).Value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Host_starts_without_its_shared_settings_only_if_they_are_optional(bool optional)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddRaft(raft => raft.UseTemporaryServer().AddSharedSettings(builder.Configuration, "d", optional));
        builder.Services.AddKeyedSingleton("collections", _client);
        using var host = builder.Build();
        var requests = 0;
        Commit(("Shop:Banner", "Sale"));
        _intercept = request =>
            request is Read && !optional && ++requests > 2 ? null : new DeadlineExceeded(RaftOutcome.NotDone, 1, "");

        await host.StartAsync(_timeout.Token);

        Assert.Equal(optional ? null : "Sale", builder.Configuration["Shop:Banner"]);
        await host.StopAsync();
    }

    [Fact]
    public async Task Options_that_were_read_before_the_start_get_the_shared_settings_if_they_are_bound()
    {
        Commit(("Shop:Banner", "Sale"));
        using var host = BuildWithSharedSettings(static builder =>
            builder.Services.Configure<CollectionsExample.ShopOptions>(builder.Configuration.GetSection("Shop")));
        var bound = host.Services.GetRequiredService<IOptions<CollectionsExample.ShopOptions>>();
        var unbound = host.Services.GetRequiredService<IOptions<HostOptions>>();
        var unboundValue = unbound.Value;
        Assert.Null(bound.Value.Banner);

        await host.StartAsync(_timeout.Token);

        Assert.Equal("Sale", bound.Value.Banner);
        Assert.Same(bound.Value, bound.Value);
        Assert.Same(unboundValue, unbound.Value);
        await host.StopAsync();
    }

    [Fact]
    public async Task Shared_settings_arrive_between_the_constructor_and_the_start_of_an_earlier_service()
    {
        Commit(("Shop:Banner", "Sale"));
        using var host = BuildWithSharedSettings(static builder => builder.Services.AddHostedService<BannerReader>());

        await host.StartAsync(_timeout.Token);

        var reader = host.Services.GetServices<IHostedService>().OfType<BannerReader>().Single();
        Assert.Null(reader.InConstructor);
        Assert.Equal("Sale", reader.AtStart);
        await host.StopAsync();
    }

    [Fact]
    public async Task Invalid_shared_setting_is_logged_and_its_options_throw()
    {
        using var log = new AwaitedLog("rejected the current contents of dictionary 'd'", CollectionsGroup.Timeout);
        Commit(("Shop:Discount", "no number"));
        using var host = BuildWithSharedSettings(builder => builder.Services
            .AddSingleton<ILoggerProvider>(log)
            .Configure<CollectionsExample.ShopOptions>(builder.Configuration.GetSection("Shop")));
        var monitor = host.Services.GetRequiredService<IOptionsMonitor<CollectionsExample.ShopOptions>>();

        await host.StartAsync(_timeout.Token);

        await log.NextAsync();
        Assert.Throws<InvalidOperationException>(() => monitor.CurrentValue);
        await host.StopAsync();
    }

    [Fact]
    public async Task Data_protection_uses_its_cached_keys_while_the_group_is_unavailable()
    {
        var services = new ServiceCollection().AddLogging();
        services.AddDataProtection().PersistKeysToRaft("d")
            .AddKeyManagementOptions(static keys => keys.XmlEncryptor = new NullXmlEncryptor());
        services.AddKeyedSingleton<IReplicatedDictionary<Guid, string>>("d", Open<Guid, string>());
        await using var process = services.BuildServiceProvider();
        var protector = process.GetDataProtector("cookies");
        var cookie = protector.Protect("ann");

        _intercept = static _ => new DeadlineExceeded(RaftOutcome.NotDone, 1, "");

        Assert.Equal("ann", protector.Unprotect(cookie));
        Assert.Equal("bob", protector.Unprotect(protector.Protect("bob")));
    }

    /// <summary>Builds a host that can read its shared settings, but receives no changes.</summary>
    private IHost BuildWithSharedSettings(Action<HostApplicationBuilder> addEarlierServices)
    {
        _intercept = static request => request is Read ? null : new DeadlineExceeded(RaftOutcome.NotDone, 1, "");
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        addEarlierServices(builder);
        builder.Services.AddRaft(raft => raft.UseTemporaryServer().AddSharedSettings(builder.Configuration, "d"));
        builder.Services.AddKeyedSingleton("collections", _client);
        return builder.Build();
    }

    [Theory]
    [InlineData(2)]
    [InlineData(6)]
    public async Task Copy_leaves_out_keys_that_expire_by_the_thousand_between_its_pages(int pagesUntilDeleted)
    {
        var logTime = 0L;
        ((ITimedStateMachine)_machine).UseClock(() => new(logTime, logTime, GroupLevel.Newest));
        string[] permanent = [.. Enumerable.Range(0, 1000).Select(static number => $"z{number}".PadRight(100))];
        Commit([.. permanent.Select(static key => (key, (string?)"1"))]);
        var reads = 0;
        _intercept = request =>
        {
            // Each attempt finds a thousand new keys, which expire after its first page.
            var query = request is Read read ? KeyValueQuery.Decode((byte[])read.Query) : default;
            if (query is { Kind: KeyValueQueryKind.Page, After.IsEmpty: true })
            {
                reads = 0;
                Apply(KeyValueTransaction.Encode(permanent.Select(key =>
                    KeyValueCommand.Put(Encoding.UTF8.GetBytes($"d/a{key}"), default) with { TimeToLive = logTime + 5 })));
            }
            else if (query.Kind == KeyValueQueryKind.Page && ++reads == 1)
            {
                logTime += 10;
            }

            while (reads == pagesUntilDeleted && ((ITimedStateMachine)_machine).Next is { } next)
            {
                Apply((byte[])next.Command, logTime);
            }

            return null;
        };

        var all = await Open<string, string>().GetAllAsync(_timeout.Token);

        Assert.Equal(permanent.Order(StringComparer.Ordinal), all.Value.Keys);
    }

    private ReplicatedDictionary<TKey, TValue> Open<TKey, TValue>()
        where TKey : notnull
        where TValue : notnull => new(_client, "d");

    private void ReplaceGroup()
    {
        _feed = new ChangeFeed(1 << 20);
        _machine = new KeyValueStateMachine(_feed);
        _index = 1;
        _source = new ChangeSource(new GroupIdentity(2));
    }

    private void Commit(params (string Key, string? Value)[] changes) =>
        Apply(KeyValueTransaction.Encode(changes.Select(static change => change.Value is null
            ? KeyValueCommand.Delete(Encoding.UTF8.GetBytes($"d/{change.Key}"))
            : KeyValueCommand.Put(Encoding.UTF8.GetBytes($"d/{change.Key}"), Encoding.UTF8.GetBytes(change.Value)))));

    /// <summary>
    /// Applies a command and then skips one index, as if a session entry or a new leader's no-op followed it.
    /// </summary>
    private byte[] Apply(byte[] command, long logTime = 0)
    {
        _index += 2;
        return (byte[])_machine.Apply(new Command(_index - 1, 1, command, null, default, 0) { LogTime = logTime })!;
    }

    private object Respond(IRaftRequest request)
    {
        var changes = new List<KeyChange>();
        return request switch
        {
            Apply apply => new Applied(_index + 1, 1, Apply((byte[])apply.Command)),
            Read read => new ReadResult(_index, _machine.Query(read.Query)) { Source = _source },
            ReadChanges read when _feed.Take(read.From, read.Prefix.Span, 1000, changes, out _, out var next) == FeedState.Current
                => new ChangesRead(next, [.. changes]) { Source = _source },
            _ => new ChangesCompacted(_feed.CompactedIndex),
        };
    }

    private sealed class BannerReader(IConfiguration configuration) : IHostedService
    {
        public string? InConstructor { get; } = configuration["Shop:Banner"];

        public string? AtStart { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken)
        {
            AtStart = configuration["Shop:Banner"];
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed record Price(decimal Amount);

    private sealed record NextPrice(decimal Amount, string Currency = "EUR");
}
