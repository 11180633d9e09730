using System.Diagnostics;
using Raft.Collections;
using Raft.Collections.Client;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Collections;

/// <summary>Tests concurrent <c>AddOrUpdateAsync</c> calls on one key. An attempt is one call of the update function.</summary>
public sealed class AddOrUpdateTests(CollectionsGroup group, ITestOutputHelper output) : IClassFixture<CollectionsGroup>
{
    private const string Key = "count";

    /// <summary>A successful write invalidates at most one attempt of every other client.</summary>
    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Concurrent_calls_cost_at_most_one_attempt_per_call_and_client(int clients)
    {
        const int Calls = 200;
        var dictionaries = Enumerable.Range(0, clients).Select(server => group.Open<int>($"of-{clients}", server)).ToArray();
        var first = await dictionaries[0].SetAsync(Key, 0);
        var attempts = 0;

        var results = await Task.WhenAll(Enumerable.Range(0, Calls).Select(call =>
            dictionaries[call % clients].AddOrUpdateAsync(Key, -1, count =>
            {
                Interlocked.Increment(ref attempts);
                return count + 1;
            })));

        output.WriteLine($"{Calls} calls of {clients} clients took {attempts} attempts");
        Assert.InRange(attempts, Calls, Calls * clients);
        Assert.Equal(Enumerable.Range(1, Calls), results.Order());
        var changes = await CollectionsGroup.TakeAsync(dictionaries[0].WatchAfterAsync(first), Calls);
        Assert.Equal(Enumerable.Range(1, Calls), changes.Select(static change => change.Value));
    }

    [Fact]
    public async Task Dictionaries_of_one_client_share_the_queue()
    {
        var client = group.Client(0);
        await Open().SetAsync(Key, 0);
        var attempts = 0;

        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Open().AddOrUpdateAsync(Key, -1, count =>
        {
            Interlocked.Increment(ref attempts);
            return count + 1;
        })));

        Assert.Equal(20, attempts);

        ReplicatedDictionary<string, int> Open() => new(client, "shared");
    }

    [Fact]
    public async Task Exception_or_cancellation_of_one_call_does_not_affect_the_others()
    {
        var counts = group.Open<int>("isolated");
        await counts.SetAsync(Key, 0);
        using var cancellation = new CancellationTokenSource();

        var throwing = counts.AddOrUpdateAsync(Key, -1, _ =>
        {
            cancellation.Cancel();
            throw new FormatException();
        });
        var cancelled = counts.AddOrUpdateAsync(Key, -1, static count => count + 100, cancellation.Token);
        var last = counts.AddOrUpdateAsync(Key, -1, static count => count + 1);

        await Assert.ThrowsAsync<FormatException>(() => throwing);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        Assert.Equal(1, await last);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Waiting_call_ends_on_timeout_or_cancellation_and_leaves_nothing_behind()
    {
        var client = new RaftClient(group.Client(0).Actor, TimeSpan.FromSeconds(1));
        var (counts, queues) = (new ReplicatedDictionary<string, int>(client, "waiting"), UpdateQueues.Of(client));
        using var cancellation = new CancellationTokenSource();
        using (var ahead = queues.Join("waiting/count"u8.ToArray()))
        {
            Assert.True(await ahead.TryTakeTurnAsync(TimeSpan.Zero, CancellationToken.None));
            var cancelled = counts.AddOrUpdateAsync(Key, 1, static count => count, cancellation.Token);
            var late = counts.AddOrUpdateAsync(Key, 2, static count => count);
            await cancellation.CancelAsync();

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
            Assert.Equal(RaftOutcome.NotDone, (await Assert.ThrowsAsync<RaftRequestException>(() => late)).Outcome);
            Assert.Equal(1, queues.Count);
        }

        Assert.Equal(0, queues.Count);
        Assert.Null(await group.Open<int>("waiting").GetAsync(Key));
    }

    [Fact]
    public async Task Queue_that_stays_busy_pauses_for_other_clients()
    {
        var queues = new UpdateQueues();
        using var waiting = queues.Join([1]);
        using (var ahead = queues.Join([1]))
        {
            Assert.True(await ahead.TryTakeTurnAsync(TimeSpan.Zero, CancellationToken.None));
            await Task.Delay(UpdateQueues.PauseInterval + UpdateQueues.MaxBackoff);
        }

        var clock = Stopwatch.StartNew();
        Assert.True(await waiting.TryTakeTurnAsync(TimeSpan.Zero, CancellationToken.None));

        // Only a lower bound, which a slow machine cannot break.
        Assert.InRange(clock.Elapsed, UpdateQueues.MaxBackoff / 2, TimeSpan.MaxValue);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Update_function_that_waits_for_another_call_on_its_key_does_not_deadlock()
    {
        var counts = group.Open<int>("reentrant");
        await counts.SetAsync(Key, 0);

        Assert.Equal(11, await counts.AddOrUpdateAsync(Key, -1, Reenter));

        int Reenter(int count)
        {
            if (count == 0)
            {
                counts.AddOrUpdateAsync(Key, -1, static inner => inner + 10).GetAwaiter().GetResult();
            }

            return count + 1;
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Call_that_always_conflicts_times_out_as_not_done()
    {
        var other = group.Open<int>("conflicting", 1);
        await other.SetAsync(Key, 0);
        var counts = new ReplicatedDictionary<string, int>(
            new RaftClient(group.Client(0).Actor, TimeSpan.FromSeconds(3)), "conflicting");

        var failed = await Assert.ThrowsAsync<RaftRequestException>(
            () => counts.AddOrUpdateAsync(Key, -1, Conflict).WaitAsync(TimeSpan.FromSeconds(30)));

        Assert.Equal(RaftOutcome.NotDone, Assert.IsType<DeadlineExceeded>(failed.Failure).Outcome);
        Assert.Equal(0, (await other.GetAsync(Key))!.Value);

        int Conflict(int count)
        {
            other.SetAsync(Key, 0).GetAwaiter().GetResult();
            return count + 1;
        }
    }
}
