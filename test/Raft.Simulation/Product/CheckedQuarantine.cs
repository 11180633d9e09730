using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Files;
using Raft.Backups;
using Raft.Simulation.Storage;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// A replica's flags and quarantine. It checks that the quarantine holds the state that was set aside, and keeps holding it.
/// </summary>
internal sealed class CheckedQuarantine : IReplicaFiles
{
    private static readonly string Directory = Path.GetFullPath("/simulated/replica");

    private readonly SimulatedFileSystem _fileSystem = new(SeededRandom.Stream(0, "quarantine"));
    private readonly SortedDictionary<string, byte[]> _backups = new(StringComparer.Ordinal);
    private readonly ReplicaFiles _files;
    private readonly Replica _replica;
    private bool _isRepairUnfinished;

    public CheckedQuarantine(Replica replica)
    {
        _replica = replica;
        _fileSystem.CreateDirectory(Directory);
        _files = new ReplicaFiles(_fileSystem, Directory);
    }

    /// <summary>Whether the replica has ever begun to save a state in memory.</summary>
    public bool HasBegunBackup { get; private set; }

    /// <summary>Whether the state on disk was written since the last one was set aside.</summary>
    public bool HasNewState { get; set; } = true;

    /// <summary>Runs right after a state has reached the quarantine.</summary>
    public Action? OnSetAside { get; set; }

    public void OnServing() => _isRepairUnfinished &= !HasNewState;

    public ReplicaMarks ReadMarks() => _files.ReadMarks();

    public void WriteMarks(ReplicaMarks marks) => _files.WriteMarks(marks);

    public bool HasStateFiles() => _replica.Disk.State.HasFiles;

    public bool IsCreatingState() => _files.IsCreatingState();

    public void SetCreatingState(bool isCreating) => _files.SetCreatingState(isCreating);

    public string QuarantineState(ReplicaMarks marks)
    {
        var keepsEarlierState = marks.IsQuarantined || ReadMarks().IsQuarantined;
        Require(!keepsEarlierState || _isRepairUnfinished, "a state that has served was deleted instead of quarantined");
        Require(keepsEarlierState || HasNewState, "an empty state replaced the quarantined one");
        _isRepairUnfinished = true;
        HasNewState = false;
        WriteMarks(marks with { IsQuarantined = true });
        _replica.DeleteState();
        OnSetAside?.Invoke();
        return "simulated";
    }

    public IEnumerable<long> QuarantineSnapshot(long term, long index, IEnumerable<ReadOnlyMemory<byte>> content)
    {
        HasBegunBackup = true;
        var setAside = (_replica.Server.StateMachine as Ledger)?.State;
        return Write();

        IEnumerable<long> Write()
        {
            // Without a pause between the steps, a killed process leaves no file open.
            var written = _files.QuarantineSnapshot(term, index, content).Sum();
            Inspect(Path.Combine(Directory, ReplicaFiles.Quarantine, ReplicaFiles.BackupName(term, index)), setAside);
            yield return written;
        }
    }

    public IEnumerable<long> WriteStopCopy(StateHash hash, IEnumerable<ReadOnlyMemory<byte>> content)
    {
        // Without a pause between the steps, a killed process leaves no file open.
        yield return _files.WriteStopCopy(hash, content).Sum();
    }

    public byte[]? ReadStopCopy(StateHash hash) => _files.ReadStopCopy(hash);

    public void DeleteStopCopy() => _files.DeleteStopCopy();

    public long MeasureQuarantine() => 0;

    public void DeleteQuarantine()
    {
        Require(_replica.Node?.Integrity.LastCheck?.Outcome != CheckOutcome.NoMajority, "a disputed state was erased");
        _backups.Clear();
        _files.DeleteQuarantine();
    }

    public void RequireErasable()
    {
        // The simulated journal keeps nothing that was deleted.
    }

    public bool HasSnapshotBefore(long number) => false;

    private void Inspect(string path, LedgerState? setAside)
    {
        var bytes = ReadOrEmpty(path);
        var isNew = _backups.TryAdd(path, bytes);
        _replica.Cluster.Coverage.Add(isNew ? "backup quarantined" : "quarantine replayed");
        foreach (var (kept, original) in _backups.TakeLast(ReplicaFiles.MaxBackups))
        {
            Require(original.Length > 0 && ReadOrEmpty(kept).SequenceEqual(original), "a quarantined state was lost or replaced");
        }

        if (isNew && bytes.Length > 0)
        {
            _replica.Cluster.Spawn(() => CompareAsync(bytes, setAside));
            OnSetAside?.Invoke();
        }
    }

    private async Task CompareAsync(byte[] backup, LedgerState? setAside)
    {
        using var stream = new MemoryStream(backup);
        var manifest = await BackupClient.VerifyAsync(stream);
        stream.Position = 0;
        var blocks = await new BackupReader(stream).BlocksOfAsync(manifest.Groups[0].Part, default)
            .Select(static block => block.ToArray()).ToListAsync();
        Require(setAside is null || setAside.IsEncodedIn(blocks), "the quarantine lacks the state that was set aside");
    }

    private byte[] ReadOrEmpty(string path) => _fileSystem.FileExists(path) ? _fileSystem.ReadAllBytes(path) : [];

    private void Require(bool condition, string violation)
    {
        if (!condition)
        {
            _replica.Cluster.Report($"{violation}; {_replica.Group.Name} {_replica.Id}");
        }
    }
}
