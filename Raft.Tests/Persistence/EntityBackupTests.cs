using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Backups;
using Raft.Hosting;
using Raft.Persistence.Messages;
using Raft.Simulation.Entities;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Migration;
using Raft.Tests.Persistence.Store;
using static Raft.Tests.Persistence.Store.Replica;

namespace Raft.Tests.Persistence;

/// <summary>Tests backups of a group of entities.</summary>
public sealed class EntityBackupTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Backup_of_a_state_that_diverged_from_the_majority_is_refused()
    {
        await using SingleEntityServer server = new();
        await server.ApplyAsync(Append("a", 0, 1));
        var outvoted = ReplicaMarks.None with { Outvoted = new StateIsolated("it differed", 3) };

        await server.RestartAsync(() => new ReplicaFiles(Path.GetDirectoryName(server.StateDirectory)!).WriteMarks(outvoted));

        await AssertBackupRefusedAsync(server, "it differed");
    }

    [Fact]
    public async Task Backup_of_a_damaged_state_is_refused()
    {
        await using SingleEntityServer server = new();
        var payload = Enumerable.Repeat((byte)'x', 30_000).ToArray();
        await server.ApplyAsync(new AppendEvents([new("a", "w", 0, [Event(1) with { Payload = payload }])]));
        await server.System.CommitAsync();

        await server.RestartAsync(() => StateFiles.Flip(server.DatabaseFile, payload.AsSpan(0, 100)));

        await AssertBackupRefusedAsync(server, "fails its checksum");
    }

    [Fact]
    public async Task Backup_contains_all_acknowledged_events_and_restores_into_a_new_group_and_in_place()
    {
        await using SingleEntityServer old = new(), fresh = new();
        var (file, damaged) = (old.Directory["backup.raftbackup"], old.Directory["damaged.raftbackup"]);
        await WriteEntitiesAsync(old);

        var written = await old.System.Runtime.Backups.WriteAsync(file);
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[bytes.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(damaged, bytes);

        var part = Assert.Single(written.Groups).Part;
        var firstOffset = (await old.EventsAsync())[0].Position;
        Assert.Equal(firstOffset + 204, part.LastOffset);
        await Assert.ThrowsAsync<IOException>(() => old.System.Runtime.Backups.WriteAsync(file));
        await Assert.ThrowsAsync<InvalidDataException>(() => fresh.System.RestoreAsync(damaged));
        var restored = await fresh.System.RestoreAsync(file);
        Assert.Equal(part, Assert.Single(restored.Groups).Part);
        await AssertSameEntitiesAsync(old, fresh);

        await old.ApplyAsync(Append("gone", 5, 1));
        await old.ApplyAsync(Append("later", 0, 1));
        await old.System.RestoreAsync(file);
        await AssertSameEntitiesAsync(fresh, old);
        Assert.Equal(0, await old.HighestAsync("later"));
    }

    [UnixTheory(SkipReason.DeletesOpenDatabase)]
    [Trait("Category", LongTest.Category)]
    [InlineData("delete all")]
    [InlineData("delete the database")]
    [InlineData("delete the WAL")]
    [InlineData("replace the database")]
    public async Task Stale_backup_saves_the_entities_of_a_server_that_lost_its_files(string loss)
    {
        await using SingleEntityServer old = new(), fresh = new();
        await WriteEntitiesAsync(old);
        var events = await old.EventsAsync();
        if (loss == "replace the database")
        {
            await File.WriteAllBytesAsync(old.Directory["other"], []);
            File.Move(old.Directory["other"], old.DatabaseFile, overwrite: true);
        }
        else if (loss == "delete all")
        {
            Directory.Delete(old.Directory["entities"], recursive: true);
        }
        else
        {
            File.Delete(loss == "delete the WAL" ? $"{old.DatabaseFile}-wal" : old.DatabaseFile);
        }

        var server = old.System.Runtime.GetServer("entities");
        await Poll.ReadUntilAsync(
            () => server.Ask<RaftStatus>(new GetStatus()), static status => status.NotServing?.Contains("--stale") == true);

        // The first backup must not use up the only connection.
        await old.System.Runtime.Backups.WriteAsync(Stream.Null, new BackupOptions { AllowsStale = true });
        await old.System.Runtime.Backups.WriteAsync(fresh.Directory["saved"], new BackupOptions { AllowsStale = true });
        await fresh.System.RestoreAsync(fresh.Directory["saved"]);

        Assert.True(EntityModel.AreEqual(events, await fresh.EventsAsync()));
    }

    private static async Task WriteEntitiesAsync(SingleEntityServer server)
    {
        await server.ApplyAsync(new ImportEvents("imported", 0, [], 9));
        await server.ApplyAsync(Append("a", 0, 100));
        await server.ApplyAsync(Append("a", 100, 100));
        await server.ApplyAsync(Append("gone", 0, 5));
        await server.ApplyAsync(new DeleteEvents("gone", 5));
    }

    private static async Task AssertSameEntitiesAsync(SingleEntityServer old, SingleEntityServer fresh)
    {
        Assert.True(EntityModel.AreEqual(await old.EventsAsync(), await fresh.EventsAsync()));
        Assert.Equal((9, 5), (await fresh.HighestAsync("imported"), await fresh.HighestAsync("gone")));
    }

    private static async Task AssertBackupRefusedAsync(SingleEntityServer server, string expectedMessage)
    {
        var options = new BackupOptions { RetryTimeout = TimeSpan.Zero };

        var refusal = await Assert.ThrowsAsync<BackupException>(
            () => server.System.Runtime.Backups.WriteAsync(server.Directory["backup.raftbackup"], options));

        Assert.Contains(expectedMessage, refusal.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(server.Directory.Path, "*backup*"));
    }
}
