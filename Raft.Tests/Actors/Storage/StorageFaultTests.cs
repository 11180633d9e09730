using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Segments;
using Raft.Simulation.Storage;
using Raft.TestKit.World;

namespace Raft.Tests.Actors.Storage;

/// <summary>Reproduces the bugs that the storage simulation has found, each with a scripted fault.</summary>
public sealed class StorageFaultTests
{
    private static readonly string Root = StorageServer.Directory;
    private static readonly string State = Path.Combine(Root, "state");
    private static readonly string Quarantine = Path.Combine(Root, ReplicaFiles.Quarantine);

    private readonly StorageServer _server = new(new SimulatedWorld(1, new Trace(keepsText: false)));

    private SimulatedFileSystem FileSystem => _server.FileSystem;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Recovered_event_whose_sync_did_not_complete_survives_a_power_loss(bool isCrash)
    {
        using (var log = Open())
        {
            Append(log, 10);
            InjectOnce(isCrash ? FileFault.Crash : FileFault.Error, FileOperation.Sync, Segment.NameOf(1));

            // The write is larger than the preallocated space, so the next start has nothing to truncate.
            Assert.Throws<InjectedIOException>(() => Append(log, 300_000));
        }

        FileSystem.Restart();
        using (var restarted = Open())
        {
            Assert.Equal(2, restarted.LastSequenceNr);
        }

        FileSystem.LosePower(probability: 0);

        using var recovered = Open();
        Assert.Equal(2, recovered.LastSequenceNr);
    }

    [Fact]
    public void Write_succeeds_after_the_sync_of_a_new_segment_has_failed()
    {
        using var log = Open();
        InjectOnce(FileFault.Error, FileOperation.Sync, Segment.NameOf(1));
        Assert.Throws<InjectedIOException>(() => Append(log, 10));

        Append(log, 10);

        Assert.Equal(1, log.LastSequenceNr);
    }

    [Fact]
    public void Journal_quarantine_that_failed_at_its_last_step_is_completed()
    {
        var journal = new JournalWorkload(_server);
        _server.Start();
        journal.AppendEntries();
        journal.LoseTailAfterShutdown();
        _server.Start();
        InjectOnce(FileFault.Error, FileOperation.Move, "journal-1.partial");
        Assert.Throws<InjectedIOException>(journal.Recover);

        journal.Recover();

        Assert.True(FileSystem.FileExists(Path.Combine(Quarantine, "journal-1", Segment.NameOf(1))));
    }

    [Fact]
    public void Quarantined_state_survives_a_retry_after_a_failed_sync()
    {
        var files = new ReplicaFiles(FileSystem, Root);
        FileSystem.CreateDirectory(Path.Combine(State, "original"));
        FileSystem.ChooseFault = (_, _) => FileSystem.DirectoryExists(State) ? FileFault.None : FileFault.Error;
        Assert.Throws<InjectedIOException>(() => files.QuarantineState(ReplicaMarks.None));
        FileSystem.ChooseFault = static (_, _) => FileFault.None;
        FileSystem.CreateDirectory(State);

        var target = files.QuarantineState(ReplicaMarks.None);

        Assert.True(FileSystem.DirectoryExists(Path.Combine(target, "original")));
    }

    [Fact]
    public void Earlier_quarantined_state_does_not_return_and_displace_the_live_one()
    {
        var files = new ReplicaFiles(FileSystem, Root);
        FileSystem.CreateDirectory(Path.Combine(State, "live"));
        FileSystem.CreateDirectory(Path.Combine(Quarantine, "state", "earlier"));
        FileSystem.WriteBack();
        InjectOnce(FileFault.Crash, FileOperation.SyncDirectory, ReplicaFiles.Quarantine);
        Assert.Throws<InjectedIOException>(() => files.QuarantineState(files.ReadMarks()));
        FileSystem.Restart();
        InjectOnce(FileFault.Crash, FileOperation.Move, "state");
        Assert.Throws<InjectedIOException>(() => files.QuarantineState(files.ReadMarks()));
        FileSystem.LosePower(probability: 0);

        var target = files.QuarantineState(files.ReadMarks());

        Assert.True(FileSystem.DirectoryExists(Path.Combine(target, "live")));
    }

    [Fact]
    public void Backup_in_a_new_quarantine_survives_a_power_loss()
    {
        var files = new ReplicaFiles(FileSystem, Root);
        var written = files.QuarantineSnapshot(1, 1, [new byte[3]]).Sum();

        FileSystem.LosePower(probability: 0);

        Assert.Equal(written, files.MeasureQuarantine());
    }

    private static void Append(SegmentedLog log, int length) =>
        log.Append(log.LastSequenceNr + 1, [new EventBody(default, Enumerable.Repeat((byte)'x', length).ToArray())]);

    private SegmentedLog Open() => SegmentedLog.Open(FileSystem, Root, StorageServer.PersistenceId, 1 << 20, confirmed: 0);

    private void InjectOnce(FileFault fault, FileOperation target, string name) => FileSystem.ChooseFault = (operation, path) =>
    {
        if (operation != target || Path.GetFileName(path) != name)
        {
            return FileFault.None;
        }

        FileSystem.ChooseFault = static (_, _) => FileFault.None;
        return fault;
    };
}
