using Raft.Actors.Node;
using Raft.Backups.Archiving;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// The rules for what an archiver may store and delete, and for what a time means. Unlike the library, they know the true time of
/// every entry, and which cluster has written every object.
/// </summary>
/// <remarks>
/// Only committed entries may be stored. Nothing within the retention may be deleted, and nothing of another cluster.
/// </remarks>
/// <param name="service">The service.</param>
/// <param name="settings">The settings of its archivers.</param>
internal sealed class ArchiveRules(Service service, ArchiveSettings settings)
{
    // A leader accepts clocks that differ by a second, and their readings take some milliseconds to arrive.
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(1.3);

    // Log time is rounded to milliseconds.
    private static readonly TimeSpan AgeTolerance = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<EntryId, Appended> _appended = [];
    private readonly Dictionary<(GroupIdentity Group, long Term), long> _inspectedTo = [];
    private readonly HashSet<EntryId> _committed = [];
    private readonly Dictionary<string, ClusterCopy?> _writers = [];
    private readonly HashSet<GroupIdentity> _withWrongMajority = [];

    private SimulatedCluster Cluster => service.Cluster;

    /// <summary>Records what a server of the original cluster has appended and committed.</summary>
    public void Observe(in NodeObservation node)
    {
        var group = node.Configuration.Identity;
        var log = node.Log;
        if (node.Role == RaftRole.Leader)
        {
            var inspected = Math.Max(log.BaseIndex, _inspectedTo.GetValueOrDefault((group, node.Term)));
            for (var index = log.LastIndex; index > inspected && log.TermAt(index) == node.Term; index--)
            {
                var isCommand = log.SlotAt(index).Kind is EntryKind.Command or EntryKind.Transaction;
                _appended.TryAdd(new EntryId(group, index, node.Term), new Appended(Cluster.Now, isCommand));
            }

            _inspectedTo[(group, node.Term)] = log.LastIndex;
            if (Cluster.Clocks.HaveStepped
                && node.Configuration.Voters.Count(Cluster.Clocks.HasNeverStepped) < node.Configuration.QuorumSize)
            {
                _withWrongMajority.Add(group);
            }
        }

        var committed = node.CommitIndex;
        while (committed >= log.BaseIndex && log.TermAt(committed) is { } term && _committed.Add(new(group, committed, term)))
        {
            committed--;
        }
    }

    /// <summary>Judges an object that a cluster is about to send.</summary>
    /// <param name="key">The object's key.</param>
    /// <param name="writer">The copy of the cluster; null for the original.</param>
    public void OnPut(string key, ClusterCopy? writer)
    {
        if (StoredObject.TryParse(key) is not { } stored)
        {
            return;
        }

        _writers.TryAdd(key, writer);
        if (writer is null && !_committed.Contains(stored.LastEntry))
        {
            Cluster.Report($"an entry was archived before it was committed; {key}");
        }

        if (!service.Archiving!.HasHadCopy && stored.Timeline != Timeline.Create(stored.Timeline.Group, stored.Last.Term, 0))
        {
            Cluster.Report($"false alarm: a leader has left its timeline, although the cluster has no copy; {key}");
        }
    }

    /// <summary>Judges a deletion that a cluster is about to send.</summary>
    /// <param name="key">The object's key.</param>
    /// <param name="deleter">The copy of the cluster; null for the original.</param>
    public void OnDelete(string key, ClusterCopy? deleter)
    {
        Cluster.Coverage.Add("archived object deleted");
        var stored = StoredObject.TryParse(key)!;
        var writer = _writers[key];
        if (stored.IsBase && writer == deleter && Cluster.Bucket.Damaged.Contains(key))
        {
            return;
        }

        // A copy that has all that the store has may as well be the cluster itself, after a move to other machines.
        if (writer != deleter && deleter is not { MayBeOriginal: true })
        {
            Cluster.Report($"a cluster has deleted another's object; {key}");
        }

        // A restore makes log time jump, which the next base counts as one interval.
        var minAge = settings.Retention - (service.Rewinds.Count * settings.BaseInterval) - AgeTolerance;
        var folder = string.Join('/', key.Split('/')[..3]);
        var bases = Cluster.Bucket.List(folder).Select(one => StoredObject.TryParse($"{folder}/{one.Name}"))
            .OfType<StoredObject>().Where(one => one.Last.Index > stored.Last.Index);
        if (writer is null && deleter is null && !bases.Any(one => !(Cluster.Now - AppendTimeOf(one.LastEntry) < minAge)))
        {
            Cluster.Report($"an object within the retention was deleted; {key}");
        }
    }

    /// <summary>Returns whether no copy has written an entry to a timeline up to an index.</summary>
    public bool IsOriginal(Timeline timeline, long index) => !_writers
        .Where(static one => one.Value is not null)
        .Select(static one => StoredObject.TryParse(one.Key)!)
        .Any(one => one.Timeline == timeline && (one.IsBase || one.First <= index));

    /// <summary>Returns whether a majority of a group's clocks has always been right.</summary>
    public bool KnowsTrueTime(GroupIdentity group) => !_withWrongMajority.Contains(group);

    /// <summary>Judges the index that a replay has chosen for a time.</summary>
    public void CheckTime(Timeline timeline, TimeSpan time, long chosen)
    {
        var entries = _appended.Where(one => one.Value.IsCommand && _committed.Contains(one.Key)
            && one.Key.Group == timeline.Group && Timeline.RecoveriesOf(one.Key.Term) == timeline.Recoveries);
        foreach (var (entry, appended) in entries)
        {
            var error = entry.Index <= chosen ? appended.At - time : time - appended.At;
            if (error > ClockTolerance)
            {
                var target = ArchiveNames.Format(SimulatedScheduler.Epoch + time);
                Cluster.Report($"a replay has missed its time; {target} is {chosen}, but {entry} is {appended}");
                return;
            }
        }

        Cluster.Coverage.Count("archive replayed to a time", $"{service.Name} {chosen}");
    }

    private TimeSpan? AppendTimeOf(EntryId entry) => _appended.GetValueOrDefault(entry)?.At;

    private sealed record EntryId(GroupIdentity Group, long Index, long Term);

    private sealed record Appended(TimeSpan At, bool IsCommand);

    private sealed record StoredObject(Timeline Timeline, long First, LogPosition Last, bool IsBase)
    {
        public EntryId LastEntry => new(Timeline.Group, Last.Index, Last.Term);

        public static StoredObject? TryParse(string key)
        {
            var path = key.Split('/');
            var timeline = Timeline.Parse(path[2]);
            if (StoredSegment.TryParse(path[^1]) is { } segment)
            {
                return new StoredObject(timeline, segment.First.Index, segment.Last, IsBase: false);
            }

            return StoredBase.TryParse(path[^1]) is { Last: var last } ? new(timeline, last.Index, last, IsBase: true) : null;
        }
    }
}
