using System.Text;
using Raft.Actors.StateMachine.Watching;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Watching;

/// <summary>Tests how a server responds to requests to read its change feed.</summary>
public sealed class ChangesActorTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(30);

    private readonly ChangeFeed _feed = new(maxBytes: 1_000_000);
    private readonly IActorRef _changes;

    public ChangesActorTests(ITestOutputHelper output)
        : base("akka.test.single-expect-default = 10s", "changes", output) =>
        _changes = Sys.ActorOf(ChangesActor.Props(_feed, new WatchSettings { MaxWaiting = 2 }));

    [Fact]
    public async Task Changes_are_returned_in_order_in_batches_that_fit_a_message()
    {
        for (var index = 1; index <= 50; index++)
        {
            Put(index, "key", new string('x', 10_000));
        }

        Put(51, "key", new string('x', 90_000));
        var seen = new List<long>();
        for (var from = 1L; from <= 51;)
        {
            var read = await Read(from);
            Assert.True(read.Changes.Length == 1 || read.Changes.Sum(static change => change.Value!.Value.Length) <= 64 * 1024);
            seen.AddRange(read.Changes.Select(static change => change.Index));
            from = read.Next;
        }

        Assert.Equal(Enumerable.Range(1, 51).Select(static index => (long)index), seen);
    }

    [Fact]
    public async Task Waiting_reader_gets_the_next_change_that_matches_its_prefix()
    {
        Put(1, "a", "x");
        SendRead(2, "a", Long);
        Put(2, "b", "x");
        await ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
        Put(5, "a", "y");
        var read = await ExpectMsgAsync<ChangesRead>();
        Assert.Equal((6, 5), (read.Next, Assert.Single(read.Changes).Index));
    }

    [Fact]
    public async Task Reader_whose_wait_times_out_gets_the_index_to_resume_from()
    {
        // The change must arrive while the reader waits, which only virtual time guarantees.
        using var time = new VirtualTime(string.Empty, Output);
        var changes = time.Sys.ActorOf(ChangesActor.Props(_feed, new WatchSettings()));
        var reader = new Probe(time, "reader", Long);
        changes.Tell(new ReadChanges(1, "a"u8.ToArray()) { Wait = TimeSpan.FromMilliseconds(150) }, reader);
        await reader.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
        Put(7, "b", "x");
        var read = await reader.ExpectMsgAsync<ChangesRead>();
        Assert.Equal(8, read.Next);
        Assert.Empty(read.Changes);
        Assert.Equal(8, (await Read(1, "a")).Next);
    }

    [Fact]
    public async Task Waiting_and_new_readers_get_ChangesCompacted_after_a_restore()
    {
        SendRead(1, "", Long);
        _feed.Restored(50);
        Assert.Equal(50, (await ExpectMsgAsync<ChangesCompacted>()).CompactedIndex);
        SendRead(50, "", Long);
        Assert.Equal(50, (await ExpectMsgAsync<ChangesCompacted>()).CompactedIndex);
        Put(51, "a", "x");
        Assert.Equal(51, Assert.Single((await Read(51)).Changes).Index);
    }

    /// <summary>
    /// A reader beyond the end of the group's log holds an index from a log that no longer exists. A reader that is only
    /// ahead of a lagging server keeps waiting.
    /// </summary>
    [Fact]
    public async Task Reader_beyond_the_end_of_the_log_gets_ChangesCompacted()
    {
        var changes = ActorOfAsTestActorRef<ChangesActor>(ChangesActor.Props(_feed, new WatchSettings()), TestActor);
        Put(7, "a", "x");
        var (lost, ahead) = (CreateTestProbe(), CreateTestProbe());
        changes.Tell(new ReadChanges(513, default) { Wait = Long }, lost);
        changes.Tell(new ReadChanges(9, default) { Wait = Long }, ahead);
        Assert.Equal(0, (await ExpectMsgAsync<ReadChanges>()).From);

        changes.Tell(new ChangesRead(20, []));
        Assert.Equal(7, (await lost.ExpectMsgAsync<ChangesCompacted>()).CompactedIndex);
        await ahead.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
        Put(12, "a", "y");
        Assert.Equal(12, Assert.Single((await ahead.ExpectMsgAsync<ChangesRead>()).Changes).Index);
    }

    [Fact]
    public async Task Reader_is_not_rejected_based_on_a_log_end_requested_before_it_arrived()
    {
        var changes = ActorOfAsTestActorRef<ChangesActor>(ChangesActor.Props(_feed, new WatchSettings()), TestActor);
        Put(7, "a", "x");
        var later = CreateTestProbe();
        changes.Tell(new ReadChanges(9, default) { Wait = Long }, CreateTestProbe());
        changes.Tell(new ReadChanges(25, default) { Wait = Long }, later);
        changes.Tell(new ChangesRead(20, []));
        Put(25, "a", "y");
        Assert.Equal(25, Assert.Single((await later.ExpectMsgAsync<ChangesRead>()).Changes).Index);
    }

    [Fact]
    public async Task Polls_at_a_confirmed_log_end_do_not_wake_the_group_again()
    {
        var changes = ActorOfAsTestActorRef<ChangesActor>(ChangesActor.Props(_feed, new WatchSettings()), TestActor);
        Put(7, "a", "x");
        changes.Tell(new ReadChanges(10, default) { Wait = Long }, CreateTestProbe());
        await ExpectMsgAsync<ReadChanges>();
        changes.Tell(new ChangesRead(10, []));

        changes.Tell(new ReadChanges(10, default) { Wait = Long }, CreateTestProbe());
        TestActor.Tell("nothing was requested");
        changes.Tell(new ReadChanges(11, default) { Wait = Long }, CreateTestProbe());

        await ExpectMsgAsync<string>();
        await ExpectMsgAsync<ReadChanges>();
    }

    [Fact]
    public async Task Waiting_readers_are_limited_and_get_ShuttingDown_when_the_actor_stops()
    {
        SendRead(1, "", Long);
        SendRead(1, "", Long);
        SendRead(1, "", Long);
        Assert.IsType<Overloaded>(await ExpectMsgAsync<object>());
        Sys.Stop(_changes);
        Assert.Equal(RaftOutcome.NotDone, (await ExpectMsgAsync<ShuttingDown>()).Outcome);
        Assert.Equal(RaftOutcome.NotDone, (await ExpectMsgAsync<ShuttingDown>()).Outcome);
        await ExpectNoMsgAsync(TimeSpan.FromMilliseconds(50));
    }

    private void Put(long index, string key, string value) =>
        _feed.Applied(index, new KeyChange(index, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value)));

    private void SendRead(long from, string prefix, TimeSpan wait) =>
        _changes.Tell(new ReadChanges(from, Encoding.UTF8.GetBytes(prefix)) { Wait = wait }, TestActor);

    private async Task<ChangesRead> Read(long from, string prefix = "")
    {
        SendRead(from, prefix, TimeSpan.Zero);
        return await ExpectMsgAsync<ChangesRead>();
    }
}
