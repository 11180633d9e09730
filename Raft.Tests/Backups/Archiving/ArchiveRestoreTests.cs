using Raft.Backups;
using Raft.Backups.Archiving;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Backups.Archiving.ArchivingCluster;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests the restore and the preview that a server runs for <c>raftctl archive restore</c>.</summary>
[Trait("Category", LongTest.Category)]
public sealed class ArchiveRestoreTests
{
    [Fact]
    public async Task Preview_names_the_entry_that_a_replay_reaches_and_creates_no_state_machine()
    {
        var machines = 0;
        await using var cluster = new ArchivingCluster();
        cluster.Groups = raft => raft.AddGroup(Diary, CreateMachine, Notebook.Types);
        await LoseAsync(cluster, ["a", "b", "c", "d"]);
        var period = Assert.Single(await cluster.Runtime.Archive.ListPeriodsAsync());
        var indexes = GeneratedTimeline.Between(period.FirstIndex - 1, period.LastIndex);

        foreach (var target in indexes.Select(static index => new ArchiveTarget { Index = index }).Append(ArchiveTarget.Latest))
        {
            var before = machines;
            var preview = Assert.Single(await cluster.Runtime.Archive.PreviewAsync(target, [], default));
            Assert.Equal(before, machines);

            var replayed = (await cluster.Runtime.Archive.ExportAsync(Stream.Null, target)).Groups[0];
            Assert.Equal((replayed.Part.Index, replayed.Part.Time), (preview.Index, preview.Time));
            Assert.True(preview.IsWaiting && preview.IsForeign && preview.Timeline == replayed.Timeline);
        }

        Notebook CreateMachine()
        {
            Interlocked.Increment(ref machines);
            return new Notebook();
        }
    }

    [Fact]
    public async Task Restore_chooses_no_timeline_while_only_an_empty_server_responds()
    {
        await using var cluster = new ArchivingCluster();
        await LoseAsync(cluster, ["a"]);
        var system = cluster.Runtime.ActorSystem;
        var client = new RaftClient(system.ActorOf(Props.Create<EmptyServer>()));
        var settings = new ArchiveSettings(TimeSpan.FromSeconds(1), TimeSpan.FromHours(1), 1);
        var backup = new GroupBackup(system, Diary, () => client);
        var group = new ArchivedGroup(system, backup, cluster.Runtime.BackupStore!, settings);
        var reader = new ArchivedGroupReader(group, static () => throw new InvalidOperationException("nothing is replayed"));
        var target = new ArchiveTarget { Index = 1 };

        // An export needs no cluster.
        await reader.ListTimelineAsync(target, [], default);
        var refusal = await Assert.ThrowsAsync<BackupException>(
            () => reader.ListTimelineAsync(target with { IsForRestore = true }, [], default));

        Assert.Contains("no leader", refusal.Message);
    }

    [Fact]
    public async Task Damage_to_any_object_changes_nothing_and_the_intact_archive_restores_every_note()
    {
        // The base and the log each exceed what a replay keeps in memory.
        var random = new Random(122);
        string[] notes = [.. Enumerable.Range(0, 120).Select(_ => random.GetHexString(40_000))];
        await using var cluster = new ArchivingCluster();
        await LoseAsync(cluster, notes);
        var newest = cluster.Objects("base")[^1];
        Array.ForEach(cluster.Objects("base")[..^1], File.Delete);
        var baseIndex = StoredBase.TryParse(Path.GetFileName(newest))!.Last.Index;
        var needed = cluster.Objects("log").Where(path => StoredSegment.TryParse(Path.GetFileName(path))!.Last.Index > baseIndex);

        foreach (var path in needed.Append(newest))
        {
            var intact = await File.ReadAllBytesAsync(path);
            await File.WriteAllBytesAsync(path, [.. intact[..^1], (byte)~intact[^1]]);
            var refusal = await Assert.ThrowsAsync<BackupException>(RestoreAsync);
            Assert.Contains(Path.GetFileName(path), refusal.Message);
            Assert.Equal(RaftOutcome.NotDone, refusal.Outcome);
            Assert.True((await cluster.StatusAsync()).Configuration.IsWaiting);
            await File.WriteAllBytesAsync(path, intact);
        }

        await RestoreAsync();

        var read = await cluster.Client.ReadAsync((object)new ReadNotes(), ReadConsistency.Linearizable);
        Assert.Equal(notes[0], ((Notes)read.Result!).Keys[0]);
        Assert.Equal(notes, await cluster.ReplayAsync(ArchiveTarget.Latest));

        Task RestoreAsync() => cluster.Runtime.Archive.RestoreAsync(ArchiveTarget.Latest, new RestoreOptions(), default);
    }

    /// <summary>Archives half of the notes in a base and the others in the log, and then loses the disks.</summary>
    private static async Task LoseAsync(ArchivingCluster cluster, string[] notes)
    {
        await cluster.Start().WaitUntilArchivedAsync();
        foreach (var (position, note) in notes.Index())
        {
            await cluster.WriteAsync(note);
            if (position == notes.Length / 2)
            {
                await cluster.Runtime.Archive.WriteBasesAsync();
            }
        }

        await cluster.RestartAsync(losesDisks: true);
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "predecessor.");
    }

    private sealed class EmptyServer : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(message is ClientRequest { Request: GetConfiguration }
            ? new ConfigurationInfo(0, Configuration.Empty, IsCommitted: true)
            : new NotLeader(default, null));
    }
}
