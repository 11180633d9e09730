using Raft.Actors.Storage.Snapshots;

namespace Raft.Tests.Actors.Storage.Snapshots;

public sealed class HeldEntriesTests
{
    // Each entry is ten bytes long.
    private static long Boundary(long index, long baseIndex, long limit, params long[] needed) =>
        HeldEntries.Boundary(index, baseIndex, needed, limit, static _ => 10);

    [Fact]
    public void All_entries_can_be_compacted_if_no_follower_needs_them() => Assert.Equal(100, Boundary(100, 0, 1000));

    [Fact]
    public void Entries_needed_by_the_slowest_follower_are_retained() => Assert.Equal(20, Boundary(100, 10, 1000, 50, 20, 90));

    [Fact]
    public void Follower_that_needs_only_later_entries_does_not_delay_compaction() =>
        Assert.Equal(100, Boundary(100, 10, 1000, 100, 150));

    [Fact]
    public void Follower_that_needs_compacted_entries_does_not_delay_compaction() =>
        Assert.Equal(100, Boundary(100, 10, 1000, 9));

    [Fact]
    public void Follower_that_needs_compacted_entries_does_not_affect_retention_for_others() =>
        Assert.Equal(60, Boundary(100, 10, 1000, 9, 60));

    [Fact]
    public void Whole_log_is_retained_for_a_follower_that_needs_it() => Assert.Equal(10, Boundary(100, 10, 1000, 10));

    [Fact]
    public void Retained_entries_never_exceed_the_byte_limit()
    {
        Assert.Equal(90, Boundary(100, 10, 100, 90));
        Assert.Equal(100, Boundary(100, 10, 99, 90));
    }

    [Fact]
    public void Follower_beyond_the_byte_limit_does_not_affect_retention_for_others() =>
        Assert.Equal(95, Boundary(100, 10, 100, 20, 95));
}
