using Raft.Actors.Integrity;
using Raft.Actors.StateMachine;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Migration;
using Raft.Simulation.Entities;
using static Raft.Tests.Persistence.Store.Replica;

namespace Raft.Tests.Persistence.Migration;

public sealed class EntityBackupTests
{
    [Fact]
    public async Task Backup_is_refused_for_a_state_directory_that_is_ahead_of_the_group()
    {
        await using SingleEntityServer old = new(), fresh = new();
        await Task.WhenAll(old.ApplyAsync(Append("a", 0, 9)), fresh.ApplyAsync(Append("b", 0, 1)));
        var file = fresh.Directory["backup.db"];

        await Assert.ThrowsAsync<RaftPersistenceException>(() => EntityBackup.WriteAsync(fresh.System, old.StateDirectory, file));

        Assert.False(File.Exists(file));
    }

    [Fact]
    public async Task Backup_of_a_state_that_diverged_from_the_majority_is_refused()
    {
        await using SingleEntityServer server = new();
        await server.ApplyAsync(Append("a", 0, 1));
        var outvoted = ReplicaMarks.None with { Outvoted = new StateIsolated("it differed", 3) };
        new ReplicaFiles(Path.GetDirectoryName(server.StateDirectory)!).WriteMarks(outvoted);

        await Assert.ThrowsAsync<StateDamagedException>(
            () => EntityBackup.WriteAsync(server.System, server.StateDirectory, server.Directory["backup.db"]));
    }

    [Fact]
    public async Task State_of_an_interrupted_restore_is_rejected_as_a_backup()
    {
        await using SingleEntityServer interrupted = new();
        await interrupted.ApplyAsync(new RestoreItems(Guid.NewGuid(), 0, [new RestoredEntity("a", 0, 0)], [], [], -1));

        // A query that runs on a background thread forces the server to commit its state.
        await Assert.ThrowsAsync<RaftPersistenceException>(
            () => interrupted.System.Groups.All[0].ReadAsync<EntityPage>(new ReadEntities(0, 1024)));

        Assert.Throws<InvalidDataException>(() => new BackupFile(Path.Combine(interrupted.StateDirectory, "entities.db")));
    }

    [Fact]
    public async Task Backup_contains_all_acknowledged_events_and_restores_only_into_a_new_group()
    {
        await using SingleEntityServer old = new(), fresh = new();
        var (file, damaged) = (old.Directory["backup.db"], old.Directory["damaged.db"]);
        await old.ApplyAsync(new ImportEvents("imported", 0, [], 9));
        await old.ApplyAsync(Append("a", 0, 100));
        await old.ApplyAsync(Append("a", 100, 100));
        await old.ApplyAsync(Append("gone", 0, 5));
        await old.ApplyAsync(new DeleteEvents("gone", 5));

        var written = await EntityBackup.WriteAsync(old.System, old.StateDirectory, file);
        var bytes = await File.ReadAllBytesAsync(file);
        bytes.AsSpan(^8192..).Clear();
        await File.WriteAllBytesAsync(damaged, bytes);

        Assert.Equal(new BackupReport(3, 205), written);
        await Assert.ThrowsAsync<IOException>(() => EntityBackup.WriteAsync(old.System, old.StateDirectory, file));
        await Assert.ThrowsAsync<RaftPersistenceException>(() => EntityBackup.RestoreAsync(old.System, file));
        await Assert.ThrowsAsync<InvalidDataException>(() => EntityBackup.RestoreAsync(fresh.System, damaged));
        Assert.Equal(written, await EntityBackup.RestoreAsync(fresh.System, file));

        // The original and the restored group continue identically, and a second restore does not roll anything back.
        await Task.WhenAll(old.ApplyAsync(Append("gone", 5, 1)), fresh.ApplyAsync(Append("gone", 5, 1)));
        await EntityBackup.RestoreAsync(fresh.System, file);
        Assert.True(EntityModel.AreEqual(await old.EventsAsync(), await fresh.EventsAsync()));
        Assert.Equal((9, 6), (await fresh.HighestAsync("imported"), await fresh.HighestAsync("gone")));
    }
}
