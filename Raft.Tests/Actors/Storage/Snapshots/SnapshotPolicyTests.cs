using Raft.Actors.Storage.Snapshots;

namespace Raft.Tests.Actors.Storage.Snapshots;

public sealed class SnapshotPolicyTests
{
    private readonly SnapshotPolicy _policy = Policy(new SnapshotSettings
    {
        Interval = TimeSpan.FromSeconds(10),
        ThresholdEntries = 100,
        ThresholdBytes = 1000,
    });

    [Fact]
    public void Entry_threshold_triggers_a_snapshot_only_at_the_next_interval()
    {
        Assert.False(_policy.IsDue(500, TimeSpan.FromSeconds(9)));
        Assert.True(_policy.IsDue(500, TimeSpan.FromSeconds(10)));
        Assert.False(_policy.IsDue(500, TimeSpan.FromSeconds(19)));
        Assert.False(_policy.IsDue(99, TimeSpan.FromSeconds(20)));
        Assert.True(_policy.IsDue(100, TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public void Byte_threshold_triggers_a_snapshot_immediately()
    {
        _policy.OnCommitted(999);
        Assert.False(_policy.IsDue(5, TimeSpan.FromSeconds(1)));
        _policy.OnCommitted(1);
        Assert.True(_policy.IsDue(5, TimeSpan.FromSeconds(1)));
        _policy.OnSnapshotTaken(5, 0, TimeSpan.FromSeconds(1));
        Assert.False(_policy.IsDue(6, TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void Large_state_waits_for_a_log_in_proportion_to_its_size()
    {
        _policy.OnCommitted(1999);
        Assert.False(_policy.IsDue(500, TimeSpan.FromSeconds(10), lastSnapshotBytes: 64_000));
        _policy.OnCommitted(1);
        Assert.True(_policy.IsDue(500, TimeSpan.FromSeconds(20), lastSnapshotBytes: 64_000));
        Assert.False(_policy.IsDue(500, TimeSpan.FromSeconds(21), lastSnapshotBytes: 64_000));
        _policy.OnCommitted(14_000);
        Assert.True(_policy.IsDue(500, TimeSpan.FromSeconds(21), lastSnapshotBytes: 64_000));
    }

    [Fact]
    public void Large_state_waits_for_a_pause_or_for_half_of_its_size()
    {
        var duration = TimeSpan.FromSeconds(2);
        _policy.OnSnapshotTaken(100, bytesSince: 31_999, TimeSpan.FromSeconds(50));
        Assert.False(_policy.IsDue(500, TimeSpan.FromSeconds(53), lastSnapshotBytes: 64_000, duration));
        Assert.True(_policy.IsDue(500, TimeSpan.FromSeconds(54), lastSnapshotBytes: 64_000, duration));

        _policy.OnSnapshotTaken(500, bytesSince: 32_000, TimeSpan.FromSeconds(56));
        Assert.True(_policy.IsDue(900, TimeSpan.FromSeconds(56), lastSnapshotBytes: 64_000, duration));
    }

    [Fact]
    public void Maximum_age_triggers_a_snapshot_only_if_there_are_new_entries()
    {
        var policy = Policy(new SnapshotSettings { MaxAge = TimeSpan.FromSeconds(5) });
        Assert.False(policy.IsDue(0, TimeSpan.FromSeconds(6)));
        Assert.False(policy.IsDue(1, TimeSpan.FromSeconds(4)));
        Assert.True(policy.IsDue(1, TimeSpan.FromSeconds(5)));
        policy.OnSnapshotTaken(1, 0, TimeSpan.FromSeconds(5));
        Assert.False(policy.IsDue(1, TimeSpan.FromSeconds(60)));
    }

    [Fact]
    public void Failed_snapshots_are_retried_with_capped_exponential_backoff()
    {
        _policy.OnCommitted(1000);
        _policy.OnSnapshotFailed(TimeSpan.Zero);
        Assert.False(_policy.IsDue(5, TimeSpan.FromMilliseconds(199)));
        Assert.True(_policy.IsDue(5, TimeSpan.FromMilliseconds(200)));
        _policy.OnSnapshotFailed(TimeSpan.Zero);
        Assert.True(_policy.IsBackingOff(TimeSpan.FromMilliseconds(399)));
        for (var i = 0; i < 100; i++)
        {
            _policy.OnSnapshotFailed(TimeSpan.Zero);
        }

        Assert.False(_policy.IsDue(5, TimeSpan.FromSeconds(9.9)));
        Assert.True(_policy.IsDue(5, TimeSpan.FromSeconds(10)));
    }

    private static SnapshotPolicy Policy(SnapshotSettings settings)
    {
        var policy = new SnapshotPolicy(settings, TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(10));
        policy.Initialize(0, TimeSpan.Zero);
        return policy;
    }
}
