using Raft.TestKit.Network;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Replication;

/// <summary>Tests that entries and snapshots fill a link of any bandwidth, but are sent once and build no long queue.</summary>
public sealed class ThinLinkTests
{
    private const int MiB = 1 << 20;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(80);

    [Theory]
    [InlineData(0.1, 256 << 10)]
    [InlineData(0.25, 900 << 10)]
    [InlineData(1, 64 << 10)]
    [InlineData(4, 4 << 10)]
    [InlineData(12, 256 << 10)]
    public void Follower_behind_a_thin_link_receives_each_entry_about_once(double mebibytesPerSecond, int valueBytes)
    {
        var sites = new Sites(3, RoundTrip);
        var link = sites.Network.Narrow(sites.Leader.Id, sites.Followers[0].Id, mebibytesPerSecond * MiB);
        var (term, start) = (sites.Leader.Observe()!.Value.Term, sites.World.Elapsed);

        var bytes = Write(sites, Math.Min(12 * MiB, (int)(mebibytesPerSecond * 30 * MiB)), valueBytes, isCompressible: false);
        sites.RunUntil(() => sites.Group.HasConverged, seconds: 100);

        var idealSeconds = bytes / (mebibytesPerSecond * MiB);
        Assert.InRange(link.Bytes, bytes, 1.05 * bytes);
        Assert.InRange((sites.World.Elapsed - start).TotalSeconds, idealSeconds, (1.2 * idealSeconds) + 1);
        Assert.Equal(term, sites.Leader.Observe()!.Value.Term);
    }

    [Fact]
    public void Queue_on_a_thin_link_stays_within_a_few_round_trips()
    {
        var sites = new Sites(3, RoundTrip);
        var link = sites.Network.Narrow(sites.Leader.Id, sites.Followers[0].Id, 2 * MiB);
        Write(sites, 16 * MiB, 16 << 10, isCompressible: false);
        link.LongestWait = TimeSpan.Zero;

        sites.RunUntil(() => sites.Group.HasConverged, seconds: 100);

        Assert.InRange(link.LongestWait / RoundTrip, 0.1, 5);
    }

    [Theory]
    [InlineData(0.1)]
    [InlineData(2)]
    public void Snapshot_crosses_a_thin_link_about_once(double mebibytesPerSecond)
    {
        var (link, snapshotBytes, time) = CatchUp(mebibytesPerSecond * MiB, maxRate: 0, isCompressible: false);

        Assert.InRange(link.Bytes, 0.7 * snapshotBytes, 1.05 * snapshotBytes);
        Assert.InRange(time.TotalSeconds, 0, (1.1 * snapshotBytes / (mebibytesPerSecond * MiB)) + 3);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(1000, false)]
    public void Snapshot_is_compressed_only_on_a_slow_link(double mebibytesPerSecond, bool isCompressed)
    {
        var (link, snapshotBytes, _) = CatchUp(mebibytesPerSecond * MiB, maxRate: 0, isCompressible: true);

        Assert.Equal(isCompressed, link.Bytes < snapshotBytes / 2);
    }

    [Fact]
    public void Snapshot_keeps_to_the_rate_limit()
    {
        var (link, _, time) = CatchUp(1000.0 * MiB, maxRate: 2 * MiB, isCompressible: false);

        Assert.InRange(time.TotalSeconds, (link.Bytes / (2.0 * MiB)) - 1, (link.Bytes / (2.0 * MiB)) + 3);
    }

    /// <summary>Lets a follower fetch a snapshot over a link with a bandwidth.</summary>
    private static (ThinLink Link, long SnapshotBytes, TimeSpan Time) CatchUp(double bandwidth, int maxRate, bool isCompressible)
    {
        var sites = new Sites(3, RoundTrip, settings => settings with
        {
            Snapshots = settings.Snapshots with { TrailingEntries = 0, TrailingBytes = 0, MaxTransferRate = maxRate },
        });
        var follower = sites.Followers[0];
        sites.Group.Kill(follower);
        Write(sites, 8 * MiB, 256 << 10, isCompressible);
        sites.Run(seconds: 30);
        var snapshot = Assert.IsType<SnapshotTaken>(sites.Ask(sites.At(sites.Leader), new TakeSnapshot()).Response);
        sites.Run(seconds: 5);
        var link = sites.Network.Narrow(sites.Leader.Id, follower.Id, bandwidth);
        var isSnapshotSent = false;
        sites.Network.OnSend = (_, message, _) => isSnapshotSent |= message is InstallSnapshot;

        sites.Group.Start(follower);
        var time = sites.RunUntil(() => sites.Group.HasConverged, seconds: 300);

        Assert.True(isSnapshotSent);
        return (link, snapshot.Size, time);
    }

    /// <summary>Sends all values at once, and waits until they are committed. Returns their total size.</summary>
    private static long Write(Sites sites, int totalBytes, int valueBytes, bool isCompressible)
    {
        var (random, count) = (new Random(1), totalBytes / valueBytes);
        List<object> responses = [];
        for (var number = 0; number < count; number++)
        {
            var value = new byte[valueBytes];
            random.NextBytes(value.AsSpan(0, isCompressible ? 100 : valueBytes));
            sites.At(sites.Leader)(new Apply(new ReadOnlyMemory<byte>(value)), responses.Add);
        }

        sites.RunUntil(() => responses.Count == count, seconds: 60);
        Assert.All(responses, static response => Assert.IsType<Applied>(response));
        return (long)count * valueBytes;
    }
}
