using System.Diagnostics.Metrics;
using System.Globalization;
using Raft.Actors.Client;
using Raft.Actors.Common.Telemetry;
using Raft.Tests.Documentation;

namespace Raft.Tests.Actors.Common.Telemetry;

/// <summary>
/// Dashboards and alerts depend on metric names, units and tags, so <c>Golden/metrics.txt</c> pins them. Adding a line is
/// compatible; changing one breaks users' alerts.
/// </summary>
public sealed class MetricNamesTests
{
    private const string Group = "metric-names";

    private static readonly ServerId N1 = new("n1");
    private static readonly ServerId N2 = new("n2");

    [Fact]
    public void Metric_names_units_and_tags_match_the_golden_file()
    {
        using var recorder = new MetricsRecorder(static measured => measured.Tags["group"] == Group);
        var server = MeasureEverything(Group);
        try
        {
            var tags = recorder.All.Concat(recorder.ReadGauges())
                .ToLookup(static measured => measured.Name, static measured => string.Join(' ', measured.Tags.Keys));

            string[] found =
            [
                .. recorder.Instruments.Select(instrument =>
                    $"{instrument.Name} | {KindOf(instrument)} | {instrument.Unit ?? "-"} | "
                    + $"{string.Join(" or ", tags[instrument.Name].Distinct())}{BucketsOf(instrument)}"),
            ];

            Assert.True(
                found.SequenceEqual(RepositoryFiles.Lines("Raft.Tests/Actors/Common/Telemetry/Golden/metrics.txt")),
                $"Golden/metrics.txt differs from the library's metrics:\n{string.Join('\n', found)}");
        }
        finally
        {
            server.End();
        }
    }

    private static string KindOf(Instrument instrument) => instrument.GetType().Name.Split('`')[0] switch
    {
        "ObservableGauge" => "gauge",
        var kind => kind.ToLowerInvariant(),
    };

    private static string BucketsOf(Instrument instrument) => instrument switch
    {
        Histogram<double> { Advice.HistogramBucketBoundaries: { } buckets } => FormatBuckets(buckets),
        Histogram<int> { Advice.HistogramBucketBoundaries: { } buckets } => FormatBuckets(buckets),
        _ => string.Empty,
    };

    private static string FormatBuckets<T>(IEnumerable<T> buckets) =>
        string.Create(CultureInfo.InvariantCulture, $" | {string.Join(' ', buckets)}");

    /// <summary>
    /// Creates a server's metrics and records a value for every instrument. The caller must call <c>End</c> on the result.
    /// </summary>
    internal static ServerMetrics MeasureEverything(string group)
    {
        var server = new ServerMetrics(group, N1);
        server.Begin(new FrozenClock(), hasGauges: true);
        var state = ObservedState.Unknown(group, N1);
        foreach (var observation in new RaftObservation[]
        {
            new MembershipChanged(group, N1, 1, new Configuration([new Server(N1, "a"), new Server(N2, "b")]), true),
            new RoleChanged(group, N1, RaftRole.Candidate, 1),
            new LeaderChanged(group, N1, 1, N1, "a"),
            new RoleChanged(group, N1, RaftRole.Leader, 1),
            new SnapshotProgress(group, N1, SnapshotActivity.Taking, default, 0, 0, 0),
            new SnapshotProgress(group, N1, SnapshotActivity.Taken, default, 5, 9, 9),
            new SnapshotProgress(group, N1, SnapshotActivity.Failed, N2, 5, 0, 9),
        })
        {
            state = state.After(observation);
            server.RecordObservation(observation, state);
        }

        server.RecordSnapshot(9);
        server.Disk = new DiskSpace(9, 5);
        server.Quota = new QuotaLevel(5, 9);
        server.SetFollowers(term: 1, [new FollowerSample(N2, 3, TimeSpan.Zero)]);
        server.RecordRoundTrip(N2, TimeSpan.Zero);
        server.RecordCommitted(1, TimeSpan.Zero);
        server.RecordJournalWrite(TimeSpan.Zero, 1);
        server.OnMessageHandled(commitIndex: 1);
        server.RecordApplied(TimeSpan.Zero, 1);
        server.RecordRefused(new Overloaded(1, TimeSpan.Zero));
        server.RecordLost(1);
        server.RecordRestart();
        server.RecordCommand("Order", TimeSpan.Zero, rows: 1);
        server.RecordQuery("GetOrder", TimeSpan.Zero, rows: 1);
        server.RecordQueryFailure("GetOrder");
        server.RecordCommandFailure("Order");
        server.RecordOutboxFailure("Mail");
        server.Effects = new EffectStatus();
        server.DescribeArchive = static () => new ArchiveStatus { Lag = TimeSpan.Zero };

        var request = RequestTelemetry.Start(group, new ClientRequest(new GetStatus()), ActorRefs.Nobody, TimeSpan.Zero)!;
        request.OnRetry(1, "a", failure: null);
        request.OnResponse(new Overloaded(1, TimeSpan.Zero), TimeSpan.Zero);
        return server;
    }

    /// <summary>A clock that never advances.</summary>
    private sealed class FrozenClock : ITimeProvider
    {
        public DateTimeOffset Now => DateTimeOffset.UnixEpoch;

        public TimeSpan MonotonicClock => TimeSpan.FromSeconds(1);

        public TimeSpan HighResMonotonicClock => MonotonicClock;
    }
}
