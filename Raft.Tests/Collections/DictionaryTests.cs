using System.Text;
using Akka.Actor.Dsl;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Actors.Client;
using Raft.Actors.StateMachine;
using Raft.Actors.Watching;
using Raft.Collections;
using Raft.Collections.KeyValue;
using Raft.Hosting;

namespace Raft.Tests.Collections;

/// <summary>
/// Tests the dictionary against only the real state machine and change feed, so that a test controls what happens between
/// requests.
/// </summary>
public sealed class DictionaryTests : IDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("dictionary", "akka { loglevel = OFF, stdout-loglevel = OFF }");
    private readonly CancellationTokenSource _patience = new(CollectionsGroup.Patience);
    private readonly ChangeFeed _feed = new(1 << 20);
    private readonly KeyValueStateMachine _machine;
    private readonly RaftClient _client;
    private Func<IRaftRequest, RaftFailure?> _before = static _ => null;
    private long _index = 1;

    public DictionaryTests()
    {
        _machine = new KeyValueStateMachine(_feed);
        var actor = _system.ActorOf(actor => actor.Receive<ClientRequest>((asked, context) =>
            context.Sender.Tell(_before(asked.Request) ?? Answer(asked.Request))));
        _client = new RaftClient(actor, CollectionsGroup.Patience);
    }

    public void Dispose()
    {
        _patience.Dispose();
        _system.Dispose();
    }

    [Fact]
    public async Task A_write_with_a_condition_is_made_only_if_it_holds()
    {
        var texts = Open<string, string>();
        Assert.True(await texts.TryAddAsync("a", "1"));
        Assert.False(await texts.TryAddAsync("a", "2"));
        var first = (await texts.GetAsync("a"))!;
        Assert.Equal("1", first.Value);
        Assert.True(await texts.RemoveAsync("a"));
        Assert.False(await texts.RemoveAsync("a"));
        Assert.Null(await texts.GetAsync("a"));

        var again = await texts.SetAsync("a", "1");

        Assert.False(await texts.TryUpdateAsync("a", "3", first.Version));
        Assert.False(await texts.TryCommitAsync(change => change.Set("b", "x").Require("a", first.Version)));
        Assert.False(await texts.TryCommitAsync(change => change.Set("b", "x").Remove("a", ifVersion: 0)));
        Assert.True(await texts.TryCommitAsync(change => change.Set("b", "", ifVersion: 0).Require("a", again)));
        Assert.True(await texts.TryUpdateAsync("a", "4", again));
        Assert.Equal(["[a, 4]", "[b, ]"], (await texts.GetAllAsync()).Value.Select(static entry => entry.ToString()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task All_keys_are_of_one_moment_although_they_change_between_pages(bool isForgotten)
    {
        var (large, reads) = (new string('x', 40_000), 0);
        Commit(("a", large), ("b", "old"), ("y", large), ("z", "old"));
        _before = request =>
        {
            if (request is Read && ++reads == 2)
            {
                Commit(("a", null), ("aa", "new"), ("b", "new"), ("z", "new"));
                _feed.Restored(isForgotten ? ++_index : 0);
            }
            else if (request is ReadChanges && !isForgotten)
            {
                Commit(("b", "too late"));
            }

            return null;
        };

        var (all, version) = await Open<string, string>().GetAllAsync();

        Assert.Equal(["aa", "b", "y", "z"], all.Keys);
        Assert.Equal(["new", "new", large, "new"], all.Values);
        Assert.Equal(isForgotten ? (3, 6) : (2, 5), (reads, version));
    }

    [Fact]
    public async Task A_watch_outlasts_a_silent_group_and_tells_the_difference_when_changes_are_forgotten()
    {
        var (texts, requests) = (Open<string, string>(), 0);
        _before = _ => ++requests is 1 ? new DeadlinePassed(Outcome.NotDone, 1, "silence") : null;
        Commit(("kept", "1"), ("gone", "1"));
        await using var watch = texts.WatchAsync().GetAsyncEnumerator(_patience.Token);
        Assert.Equal("gone=1 kept=1", await StepAsync());
        Commit(("changed", "1"), ("empty", ""), ("never", null));
        Assert.Equal("changed=1 empty=", await StepAsync());

        Commit(("changed", "2"), ("gone", null));
        Commit(("changed", "3"));
        _feed.Restored(++_index);

        Assert.Equal("changed=3 -gone", await StepAsync());
        Commit(("kept", null));
        Assert.Equal("-kept", await StepAsync());
        var strict = CollectionsGroup.TakeAsync(texts.WatchAfterAsync(2), 1);
        Assert.IsType<ChangesForgotten>((await Assert.ThrowsAsync<RaftRequestException>(() => strict)).Failure);
        await _patience.CancelAsync();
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
    public async Task A_watch_starts_although_the_feed_forgets_faster_than_the_dictionary_is_read()
    {
        var large = new string('x', 40_000);
        var keys = Enumerable.Range(10, 40).Select(static number => $"key-{number}").ToList();
        keys.ForEach(key => Commit((key, large)));
        var writes = 0;
        _before = request =>
        {
            if (request is Read)
            {
                // The feed holds 1 MiB, which is the changes made while about ten pages are read.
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
    public async Task A_watch_fails_with_the_reason_when_the_group_stays_unavailable(bool beforeFirstStep)
    {
        Commit(("kept", "1"));
        _before = request => beforeFirstStep || request is ReadChanges ? new DeadlinePassed(Outcome.NotDone, 1, "silence") : null;
        var client = new RaftClient(_client.Actor, _client.Settings with { WatchTimeout = TimeSpan.FromMilliseconds(300) });
        var watch = new ReplicatedDictionary<string, string>(client, "d").WatchAsync();

        var failed = await Assert.ThrowsAsync<RaftRequestException>(() => CollectionsGroup.TakeAsync(watch, 2));

        Assert.Contains("silence", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_read_says_how_fresh_it_must_be()
    {
        var reads = new List<(ReadConsistency, double?)>();
        _before = request =>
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
    public async Task Keys_and_values_are_stored_as_the_docs_say()
    {
        await Open<long, Price>().SetAsync(-7, new Price(1.50m));
        await Open<Guid, byte[]>().SetAsync(Guid.AllBitsSet, [65]);
        await new ReplicatedDictionary<string, string>(_client, "dd").SetAsync("of another", "dictionary");

        Assert.Equal(
            ["""[-7, {"Amount":1.50}]""", "[ffffffff-ffff-ffff-ffff-ffffffffffff, A]"],
            (await Open<string, string>().GetAllAsync()).Value.Select(static entry => entry.ToString()));
        Assert.Equal(new NextPrice(1.5m), (await Open<int, NextPrice>().GetAsync(-7))!.Value);
        Assert.Contains("'d/-7'", (await Assert.ThrowsAsync<InvalidDataException>(() => Open<int, int>().GetAsync(-7))).Message);
        await Assert.ThrowsAsync<InvalidDataException>(() => Open<int, string>().GetAllAsync());
    }

    [Fact]
    public async Task What_would_not_come_back_as_it_was_is_refused()
    {
        var texts = Open<string, string>();
        Assert.Throws<NotSupportedException>(Open<decimal, int>);
        Assert.Throws<NotSupportedException>(Open<int, object>);
        Assert.Throws<ArgumentException>(() => new ReplicatedDictionary<int, int>(_client, "a/b"));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => texts.SetAsync("\ud800", ""));
        await Assert.ThrowsAsync<ArgumentNullException>(() => texts.SetAsync("a", null!));
        await Assert.ThrowsAsync<ArgumentException>(() => texts.TryCommitAsync(static all => all.Set("a", "").Remove("a")));
        var large = await Assert.ThrowsAsync<RaftRequestException>(() => texts.SetAsync("a", new string('x', 2 << 20)));
        Assert.Equal(Outcome.NotDone, large.Outcome);
        Assert.Empty((await texts.GetAllAsync()).Value);
    }

    [Fact]
    public async Task A_transaction_has_its_bytes_for_ever_and_a_damaged_one_changes_nothing()
    {
        var (put, delete) = (KeyValueCommand.Put("d/a"u8.ToArray(), new byte[] { 65 }), KeyValueCommand.Delete(new byte[] { 9 }));
        var whole = KeyValueTransaction.Encode([put, delete]);
        byte[][] damaged =
        [
            .. Enumerable.Range(0, whole.Length).Select(length => whole[..length]),
            [.. whole, 0],
            [1, 128, 255, 255, 255, 127],
            KeyValueTransaction.Encode([put, put]),
        ];

        Assert.Equal("0180020000000F00000001010003000000642F610100000041080000000102000100000009", Convert.ToHexString(whole));
        Assert.All(damaged, bytes => Assert.Equal(KeyValueResultKind.Malformed, KeyValueResult.Decode(Apply(bytes))!.Kind));
        Assert.Empty((await Open<string, string>().GetAllAsync()).Value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_host_starts_without_its_settings_only_if_they_are_optional(bool optional)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddRaft(raft => raft.UseTemporaryServer().AddSharedSettings(builder.Configuration, "d", optional));
        builder.Services.AddKeyedSingleton("collections", _client);
        using var host = builder.Build();
        var requests = 0;
        Commit(("Shop:Banner", "Sale"));
        _before = request => request is Read && !optional && ++requests > 2 ? null : new DeadlinePassed(Outcome.NotDone, 1, "");

        await host.StartAsync(_patience.Token);

        Assert.Equal(optional ? null : "Sale", builder.Configuration["Shop:Banner"]);
        await host.StopAsync();
    }

    private ReplicatedDictionary<TKey, TValue> Open<TKey, TValue>()
        where TKey : notnull
        where TValue : notnull => new(_client, "d");

    private void Commit(params (string Key, string? Value)[] changes) =>
        Apply(KeyValueTransaction.Encode(changes.Select(static change => change.Value is null
            ? KeyValueCommand.Delete(Encoding.UTF8.GetBytes($"d/{change.Key}"))
            : KeyValueCommand.Put(Encoding.UTF8.GetBytes($"d/{change.Key}"), Encoding.UTF8.GetBytes(change.Value)))));

    /// <summary>
    /// Applies a command and then skips one index, as if a session entry or a new leader's no-op followed it.
    /// </summary>
    private byte[] Apply(byte[] command)
    {
        _index += 2;
        return (byte[])_machine.Apply(new Command(_index - 1, 1, command, null, default, 0))!;
    }

    private object Answer(IRaftRequest request)
    {
        var taken = new List<KeyChange>();
        return request switch
        {
            Apply apply => new Applied(_index + 1, 1, Apply((byte[])apply.Command)),
            Read read => new ReadResult(_index, _machine.Query(read.Query)),
            ReadChanges read when _feed.Take(read.From, read.Prefix.Span, 1000, taken, out _, out var next) == FeedState.Current
                => new ChangesRead(next, [.. taken]),
            _ => new ChangesForgotten(_feed.Forgotten),
        };
    }

    private sealed record Price(decimal Amount);

    private sealed record NextPrice(decimal Amount, string Currency = "EUR");
}
