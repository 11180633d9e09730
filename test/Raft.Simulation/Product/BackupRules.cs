using Raft.Backups;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Checks who confirms a backup (docs/internals/recovery.md, Confirmation), by counting the hashes that the replicas really send.
/// A majority of the voters must report the exporter's hash. A nonvoter does not count, nor does a voter that has lost its
/// journal or knows of a dispute. A replica whose state is an unchecked copy counts only if all voters agree.
/// </summary>
/// <remarks>
/// Some seeds end with a backup in which the hash of a copy or a nonvoter would decide. No seed provokes that for a voter that
/// has lost its journal.
/// </remarks>
internal sealed class BackupRules(Service service)
{
    // A blocked state machine reports no hash. The client waits ten seconds for it, and then asks the next replica to export.
    private static readonly TimeSpan OneAttempt = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan TwoAttempts = TimeSpan.FromSeconds(13);
    private static readonly TimeSpan CatchUpTime = TimeSpan.FromSeconds(3);

    private readonly Dictionary<long, Witnessing> _witnessings = [];
    private readonly List<Export> _exports = [];

    private SimulatedCluster Cluster => service.Cluster;

    /// <summary>Records a request to a replica, and returns the observer of its response; null if it is of no interest.</summary>
    public Action<object>? OnRequest(ReplicaGroup group, Incarnation incarnation, IRaftRequest request)
    {
        switch (request)
        {
            case WitnessState { Exporter.IsNone: false } witness:
                _witnessings.TryAdd(witness.Export, new Witnessing([.. group.Replicas.Where(IsCopy)]));
                return response => OnWitnessed(witness.Export, response);
            case OpenExport open:
                var exporter = FindReceiver();
                return response => OnOpened(exporter, open.Export, response);
            case ReadWitness read:
                var reporter = FindReceiver();
                return response => OnReported(reporter, read.Index, response);
            default:
                return null;
        }

        Replica FindReceiver() => group.Replicas.First(replica => replica.Server.Incarnation == incarnation);
    }

    /// <summary>Judges a group in a backup that claims to be confirmed, and that began at the given time.</summary>
    public void CheckConfirmed(BackupGroup group, TimeSpan start)
    {
        var index = group.Part.Index;
        var exports = _exports.FindAll(export => export.Index == index && export.OpenedAt >= start);
        if (!exports.Exists(static export => export.Witnessing.Configurations.Exists(export.IsConfirmedIn)))
        {
            var reports = exports.SelectMany(static export => export.Reports.Values);
            Cluster.Report($"no qualified majority confirmed a backup; {group.Name} at {index}: {string.Join(", ", reports)}");
        }
    }

    /// <summary>
    /// Backs up a healthy group while the leader lacks exactly one qualified replica for a majority, and an unqualified one
    /// responds. The others are blocked for a while. Random faults rarely produce that, because replicas respond at once.
    /// </summary>
    public async Task ProvokeAsync()
    {
        if (service.Group.Leader is not { Node: { } node } leader)
        {
            return;
        }

        // This order is the one in which the client tries exporters.
        var followers = node.Configuration.Voters.Where(id => id != leader.Id).Select(id => service.Group[id]).ToList();
        var unqualified = followers[0];
        var others = followers[1..];
        if (SeededRandom.Stream(Cluster.World.Seed, "unqualified witness").Chance(0.6))
        {
            await BackUpWithCopyAsync(leader, unqualified, others);
        }
        else
        {
            await BackUpWithNonvoterAsync(unqualified, others);
        }
    }

    private static bool IsCopy(Replica replica) => replica.Files.ReadMarks().IsCopy;

    private static Task<object?[]> AppendBarriersAsync(Replica leader, int count) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(_ => TypedSteps.AskAsync(leader, new ApplyBarrier())));

    private void OnWitnessed(long export, object response)
    {
        if (response is StateWitnessed witnessed)
        {
            _witnessings[export].Configurations.Add(witnessed.Configuration);
        }
    }

    private void OnOpened(Replica exporter, long export, object response)
    {
        if (response is ExportChunk chunk && _witnessings.TryGetValue(export, out var witnessing))
        {
            _exports.Add(new Export(exporter, chunk.Index, Cluster.Now, witnessing));
        }
    }

    private void OnReported(Replica reporter, long index, object response)
    {
        if (response is not WitnessReport { Hash: { } hash } report)
        {
            return;
        }

        foreach (var export in _exports.Where(export => export.Exporter.Group == reporter.Group && export.Index == index))
        {
            // The replica took its view between the first request and now.
            var isCopy = report.IsCopy || (export.Witnessing.Copies.Contains(reporter) && IsCopy(reporter));
            var journal = reporter.Disk.Durable.Journal;
            export.Reports.TryAdd(reporter, new Report(reporter.Id, journal, hash, isCopy, report.IsDisputed));
        }
    }

    private async Task BackUpWithCopyAsync(Replica leader, Replica unqualified, List<Replica> others)
    {
        var process = service.ProcessOf(unqualified.Id);
        process.Kill();
        await AppendBarriersAsync(leader, (int)Cluster.Plan.Group.Snapshots.TrailingEntries + 2);
        await Cluster.DelayAsync(CatchUpTime);
        await TypedSteps.AskAsync(leader, new TakeSnapshot());
        Block(others, voters: others.Count + 2, CatchUpTime + OneAttempt);
        process.StartProcess();
        await Cluster.UntilAsync(() => IsCopy(unqualified), CatchUpTime);
        Cluster.Coverage.Count(IsCopy(unqualified) ? "backup with a copy" : "backup after a restart");
        await BackUpAsync();
    }

    /// <summary>A nonvoter is asked for its hash only if it is the exporter, which it is in the second attempt.</summary>
    private async Task BackUpWithNonvoterAsync(Replica unqualified, List<Replica> others)
    {
        service.Demoted = unqualified.Id;
        if (await Cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new DemoteVoter(unqualified.Id))))
        {
            Cluster.Coverage.Count("backup with a nonvoter");
            Block(others, voters: others.Count + 1, TwoAttempts);
            await BackUpAsync();
        }
    }

    /// <summary>Blocks so many followers that the others and the leader are one short of a majority.</summary>
    private void Block(List<Replica> followers, int voters, TimeSpan time)
    {
        foreach (var follower in followers.Skip((voters / 2) - 1))
        {
            follower.Server.Incarnation!.BlockedUntil = (Cluster.Now + time).Ticks;
        }
    }

    private Task<bool> BackUpAsync() => Cluster.TryAsync(BackupFile.WriteAsync(Cluster, [service]));

    /// <summary>One replica's hash, and the facts that decide whether it counts.</summary>
    private sealed record Report(ServerId Server, JournalIdentity Journal, StateHash Hash, bool IsCopy, bool IsDisputed);

    /// <summary>A request for a witness entry.</summary>
    /// <param name="Copies">The replicas whose states were copies when it first arrived.</param>
    private sealed record Witnessing(List<Replica> Copies)
    {
        /// <summary>The configuration of its entry. A request that was resent has several entries.</summary>
        public List<Configuration> Configurations { get; } = [];
    }

    private sealed record Export(Replica Exporter, long Index, TimeSpan OpenedAt, Witnessing Witnessing)
    {
        public Dictionary<Replica, Report> Reports { get; } = [];

        public bool IsConfirmedIn(Configuration configuration)
        {
            var exported = Reports.GetValueOrDefault(Exporter)?.Hash;
            var agreeing = Reports.Values.Where(report => report.Hash == exported && !report.IsDisputed)
                .Where(report => configuration.IsVoter(report.Server, report.Journal))
                .ToList();
            var voters = configuration.Voters.Length;
            return agreeing.Count == voters || 2 * agreeing.Count(static report => !report.IsCopy) > voters;
        }
    }
}
