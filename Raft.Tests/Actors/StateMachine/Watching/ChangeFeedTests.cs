using System.Text;
using Raft.Collections;
using Raft.Collections.StateMachine;

namespace Raft.Tests.Actors.StateMachine.Watching;

/// <summary>Tests that a reader gets every change once and in order, or learns that changes were compacted.</summary>
public sealed class ChangeFeedTests
{
    private readonly ChangeFeed _feed = new(maxBytes: 1000);

    [Theory]
    [InlineData(EpochCause.Bootstrap, false)]
    [InlineData(EpochCause.Restore, true)]
    public void Epoch_refuses_earlier_revisions_except_the_start_of_a_new_group(EpochCause cause, bool isStartCompacted)
    {
        _feed.StartEpoch(new Epoch(cause, Revision: 5000, Timestamp: 5, LogTime: 0));

        Assert.Equal(isStartCompacted, _feed.IsCompacted(1));
        Assert.True(_feed.IsCompacted(2));
        Assert.True(_feed.IsCompacted(5000));
        Assert.False(_feed.IsCompacted(5001));
    }

    [Fact]
    public void Changes_are_read_in_order_from_any_index()
    {
        Put(3, "a", "1");
        _feed.Applied(4, null);
        Put(7, "b", "2");
        Assert.Equal([3L, 7L], ReadFrom(1).Select(static change => change.Index));
        Assert.Equal([7L], ReadFrom(4).Select(static change => change.Index));
        Assert.Empty(ReadFrom(8));
        Assert.Equal(7, _feed.Last);
    }

    [Fact]
    public void Changes_beyond_the_byte_limit_are_compacted_and_readers_are_notified()
    {
        for (var index = 1; index <= 1000; index++)
        {
            Put(index, "key", "value");
        }

        Assert.Equal(FeedState.Compacted, _feed.Take(1, default, int.MaxValue, [], out _, out _));
        Assert.Equal(FeedState.Compacted, _feed.Take(_feed.CompactedIndex, default, int.MaxValue, [], out _, out _));
        var retained = ReadFrom(_feed.CompactedIndex + 1);
        Assert.InRange(retained.Count, 5, 20);
        Assert.Equal(
            Enumerable.Range(0, retained.Count).Select(position => 1000L - retained.Count + 1 + position),
            retained.Select(static change => change.Index));
    }

    [Fact]
    public void Replay_after_a_restore_publishes_no_duplicate_changes()
    {
        Put(1, "a", "1");
        Put(2, "b", "2");
        _feed.Restored(1);
        Put(2, "b", "2");
        Put(3, "c", "3");
        Assert.Equal([1L, 2L, 3L], ReadFrom(1).Select(static change => change.Index));
    }

    [Fact]
    public void Installed_snapshot_marks_earlier_changes_as_compacted()
    {
        Put(1, "a", "1");
        Assert.Equal(FeedState.Current, _feed.Take(2, default, int.MaxValue, [], out var more, out _));
        _feed.Restored(50);
        Assert.True(more.IsCompleted);
        Assert.Equal(FeedState.Compacted, _feed.Take(2, default, int.MaxValue, [], out _, out _));
        Assert.Equal(FeedState.Compacted, _feed.Take(50, default, int.MaxValue, [], out _, out _));
        Put(52, "b", "2");
        Assert.Equal([52L], ReadFrom(51).Select(static change => change.Index));
    }

    [Fact]
    public void Waiting_reader_is_woken_by_the_next_change()
    {
        Assert.Equal(FeedState.Current, _feed.Take(1, default, int.MaxValue, [], out var more, out _));
        _feed.Applied(1, null);
        Assert.False(more.IsCompleted);
        Put(2, "a", "1");
        Assert.True(more.IsCompleted);
    }

    [Fact]
    public void KeyValueStateMachine_publishes_only_commands_that_change_a_key()
    {
        var machine = new KeyValueStateMachine(_feed);
        Apply(machine, 1, KeyValueCommand.Put(Bytes("a"), Bytes("1")));
        Apply(machine, 2, KeyValueCommand.Put(Bytes("a"), Bytes("2"), KeyValueCondition.Absent));
        Apply(machine, 3, KeyValueCommand.Delete(Bytes("none")));
        Apply(machine, 4, KeyValueCommand.Delete(Bytes("a")));
        machine.Apply(new Command(5, 1, Bytes("nonsense"), null, default, 0));

        var changes = ReadFrom(1);
        Assert.Equal([1L, 4L], changes.Select(static change => change.Index));
        Assert.Equal("1", Encoding.UTF8.GetString(changes[0].Value!.Value.Span));
        Assert.Null(changes[1].Value);
        Assert.Equal(5, _feed.Last);
    }

    private static void Apply(KeyValueStateMachine machine, long index, KeyValueCommand command) =>
        machine.Apply(new Command(index, 1, KeyValueCommandCodec.Encode(command), null, default, 0));

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private void Put(long index, string key, string value) =>
        _feed.Applied(index, new KeyChange(index, Bytes(key), Bytes(value)));

    private List<KeyChange> ReadFrom(long from)
    {
        var changes = new List<KeyChange>();
        Assert.Equal(FeedState.Current, _feed.Take(from, default, int.MaxValue, changes, out _, out var next));
        Assert.Equal(Math.Max(from, _feed.Last + 1), next);
        return changes;
    }
}
