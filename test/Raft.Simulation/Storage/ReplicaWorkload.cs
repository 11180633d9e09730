using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Files;
using static Raft.Simulation.Storage.StorageViolationException;

namespace Raft.Simulation.Storage;

/// <summary>
/// Repairs an outvoted state again and again, with the calls that the state machine's actor makes to <see cref="ReplicaFiles"/>.
/// It checks rule B: the outvoted state may be the only correct one, so no crash, error or retry may destroy it.
/// </summary>
internal sealed class ReplicaWorkload
{
    // The directory is not the journal's, whose syncs would hide missing ones. A journal in a database leaves it alone too.
    private static readonly string Directory = Path.GetFullPath("/simulated/replica");
    private static readonly string State = Path.Combine(Directory, "state");
    private static readonly string QuarantinedState = Path.Combine(Directory, ReplicaFiles.Quarantine, "state");
    private static readonly string[] StateFiles = ["data", "log"];

    private readonly StorageServer _server;
    private readonly SimulatedFileSystem _fileSystem;
    private readonly ReplicaFiles _files;
    private readonly List<(string Path, byte[] Bytes, bool IsAcknowledged)> _backups = [];

    // The last acknowledged value, and those whose writes have failed since.
    private List<ReplicaMarks> _possibleMarks = [ReplicaMarks.None];

    private ReplicaMarks _marks = ReplicaMarks.None;
    private bool _mustQuarantine;
    private long _checks;

    // The fingerprints of the state that is being repaired, and of the state that the quarantine has acknowledged.
    private string? _outvoted;
    private string? _quarantined;

    public ReplicaWorkload(StorageServer server)
    {
        _server = server;
        _fileSystem = server.FileSystem;
        _files = new ReplicaFiles(_fileSystem, Directory);
        _fileSystem.CreateDirectory(Directory);
        _fileSystem.WriteBack();
    }

    public void Recover()
    {
        // A starting server syncs its directory.
        _fileSystem.SyncDirectory(Directory);
        var marks = _files.ReadMarks();
        Require(_possibleMarks.Contains(marks), $"the stored flags are not the last ones written: {marks}");
        _possibleMarks = [marks];
        Adopt(marks);
        Check();
    }

    public void Step()
    {
        OpenState();
        if (_mustQuarantine)
        {
            Quarantine();
        }
        else if (_marks.Outvoted is null)
        {
            _server.Random.Pick<Action>(Outvote, Outvote, WriteBackup, Erase)();
        }
        else if (_server.Random.Chance(0.3))
        {
            _server.Count("repair failed");
            _mustQuarantine = true;
        }
        else
        {
            Save(ReplicaMarks.None);
        }

        Check();
    }

    private void Outvote() => Save(_marks with { Outvoted = new StateIsolated("outvoted", ++_checks) });

    private void Save(ReplicaMarks marks)
    {
        _possibleMarks.Add(marks);
        _files.WriteMarks(marks);
        _possibleMarks = [marks];
        Adopt(marks);
    }

    private void Adopt(ReplicaMarks marks)
    {
        _marks = marks;
        _mustQuarantine = marks.Outvoted is not null;
        _outvoted = _mustQuarantine ? _outvoted ?? Fingerprint(State) : null;
    }

    private void Quarantine()
    {
        if (Fingerprint(State) != _outvoted)
        {
            _server.Count("state quarantine repeated after its move");
        }

        // Only the state of an earlier repair may be replaced.
        _quarantined = _quarantined == _outvoted ? _quarantined : null;
        var flagged = _marks with { IsQuarantined = true };
        _possibleMarks.Add(flagged);
        _files.QuarantineState(_marks);
        Require(!_fileSystem.DirectoryExists(State), "the quarantine left the state in place");
        _server.Count("state quarantined");
        _marks = flagged;
        _mustQuarantine = false;
        _quarantined = _outvoted;
    }

    private void WriteBackup()
    {
        var backup = _server.DrawBytes(1500);
        var path = Path.Combine(Directory, ReplicaFiles.Quarantine, ReplicaFiles.BackupName(1, ++_checks));
        _backups.Add((path, backup, false));
        var blocks = backup.Chunk(700).Select(static block => new ReadOnlyMemory<byte>(block));
        Require(_files.QuarantineSnapshot(1, _checks, blocks).Sum() == backup.Length, "the backup was not written completely");
        _server.Count("backup quarantined");
        _backups[^1] = (path, backup, true);
    }

    private void Erase()
    {
        _quarantined = null;
        _backups.Clear();
        _files.DeleteQuarantine();
        Require(_files.MeasureQuarantine() == 0, "the quarantine is not empty after its deletion");
    }

    // The actor opens the state machine after each attempt at a quarantine, even a failed one, and that creates a new state.
    private void OpenState()
    {
        if (_fileSystem.DirectoryExists(State))
        {
            return;
        }

        _fileSystem.WithoutFaults(() =>
        {
            _fileSystem.CreateDirectory(State);
            _fileSystem.SyncDirectory(Directory);
            foreach (var name in StateFiles)
            {
                AtomicFile.Replace(_fileSystem, Path.Combine(State, name), _ => _server.DrawBytes(16), isDurable: true);
            }
        });
    }

    private void Check()
    {
        var quarantined = Fingerprint(QuarantinedState);
        Require(
            _outvoted is null || _outvoted == quarantined || _outvoted == Fingerprint(State),
            "the outvoted state was destroyed before its repair ended");
        Require(_quarantined is null || _quarantined == quarantined, "the quarantine lacks the state that it acknowledged");
        foreach (var (path, bytes, isAcknowledged) in _backups.TakeLast(ReplicaFiles.MaxBackups))
        {
            var exists = _fileSystem.FileExists(path);
            Require(exists || !isAcknowledged, "the quarantine lacks the backup that it acknowledged");
            Require(!exists || _fileSystem.ReadAllBytes(path).SequenceEqual(bytes), "the quarantined backup is incomplete");
        }
    }

    private string Fingerprint(string directory) =>
        string.Join(' ', StateFiles.Select(name => _fileSystem.FindFile(Path.Combine(directory, name))?.Hash));
}
