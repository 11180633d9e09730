using Raft.Actors.Storage.Files;
using Raft.Backups;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Backups.Archiving;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

/// <summary>Tests real servers whose files are deleted, moved or replaced while they run.</summary>
public sealed class LostFilesTests
{
    [Theory]
    [InlineData("files", "delete all")]
    [InlineData("files", "move all")]
    [InlineData("files", "replace the journal")]
    [InlineData("sqlite", "delete all")]
    [InlineData("sqlite", "replace the journal")]
    public async Task Server_that_lost_its_files_refuses_writes_and_serves_a_stale_backup(string provider, string loss)
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = new ArchivingCluster { Settings = SettingsOf(directory, provider) }.Start();
        await cluster.WriteAsync("a");

        Lose(directory, loss);

        // SQLite refuses this write before the next probe, and that must not cost the state either.
        var server = cluster.Runtime.GetServer(ArchivingCluster.Diary);
        await server.Ask<object>(new ApplyBarrier());
        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "backup create --stale");
        Assert.Null(await cluster.FindProblemAsync(HealthCheckKind.Live));
        Assert.Null(await cluster.FindProblemAsync(HealthCheckKind.Integrity));
        _ = await cluster.FindProblemAsync(HealthCheckKind.Disk);
        Assert.IsType<Unavailable>(await server.Ask<object>(new Apply(new Note("b"))));
        if (loss == "delete all")
        {
            using var backup = new MemoryStream();
            var manifest = await cluster.Runtime.Backups.WriteAsync(backup, new BackupOptions { AllowsStale = true });
            Assert.Equal(["a"], await ArchivingCluster.NotesOfAsync(backup, manifest));
        }
    }

    [Fact]
    public async Task Server_that_lost_the_directory_of_its_state_on_disk_says_so()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = new ArchivingCluster { Settings = SettingsOf(directory, "files") };
        cluster.Groups = static raft => raft.AddGroup(ArchivingCluster.Diary, static () => new VisitsExample.Visits());
        await cluster.Start().Client.ApplyAsync("/home");

        Directory.Move(Path.Combine(directory["data"], ArchivingCluster.Diary, "n0", "state"), directory["moved"]);

        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "state was deleted or moved");
    }

    [UnixFact(SkipReason.DamagesOpenSegment)]
    public async Task Server_that_lost_an_old_segment_says_so()
    {
        using var directory = new TemporaryDirectory();
        var settings = SettingsOf(directory, "files") + "\nstorage.segment-size = 64KiB";
        await using var cluster = new ArchivingCluster { Settings = settings }.Start();
        await cluster.WriteAsync(new string('a', 80_000));
        await cluster.WriteAsync("b");
        var segments = Directory.GetFiles(directory["data"], "*.seg", SearchOption.AllDirectories);
        Assert.True(segments.Length > 1, "the journal has only one segment");
        var oldest = segments.Min(StringComparer.Ordinal)!;

        File.Delete(oldest);

        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, $"{Path.GetFileName(oldest)} was deleted or moved");
    }

    [Fact]
    public async Task Server_that_lost_its_format_marker_says_so()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = new ArchivingCluster { Settings = SettingsOf(directory, "files") }.Start();
        await cluster.WriteAsync("a");

        File.Delete(Path.Combine(directory["data"], ArchivingCluster.Diary, "n0", "format-15"));

        await cluster.WaitForProblemAsync(HealthCheckKind.Ready, "format-15 was deleted or moved");
    }

    [Fact]
    public async Task Key_file_without_the_key_in_use_fails_the_disk_check()
    {
        using var directory = new TemporaryDirectory();
        var (used, other) = (new string('a', 64), new string('b', 64));
        await File.WriteAllTextAsync(directory["keys"], used);
        var setting = $"backup.encryption-key-file = {HoconText.Quote(directory["keys"])}";
        await using var cluster = new ArchivingCluster { Settings = setting }.Start();
        ProcessHealth.Of(cluster.Runtime.ActorSystem).Limits = HealthLimits.Default with { FreeBytes = 0 };

        await File.WriteAllTextAsync(directory["keys"], $"{other},{used}");
        Assert.Null(await cluster.FindProblemAsync(HealthCheckKind.Disk));
        await File.WriteAllTextAsync(directory["keys"], other);
        Assert.Contains("no longer has the key", await cluster.FindProblemAsync(HealthCheckKind.Disk));
        File.Delete(directory["keys"]);
        Assert.Contains("the next start would fail", await cluster.FindProblemAsync(HealthCheckKind.Disk));
    }

    [Fact]
    public void File_that_its_owner_has_released_is_not_missed()
    {
        using var directory = new TemporaryDirectory();
        File.WriteAllText(directory["old"], "old");
        var watch = FilesInUse.Add(directory["old"]);
        Assert.Null(FilesInUse.FindLoss(directory.Path));

        File.Delete(directory["old"]);
        Assert.Contains("deleted", FilesInUse.FindLoss(directory.Path));
        watch.Dispose();

        Assert.Null(FilesInUse.FindLoss(directory.Path));
    }

    [Fact]
    public async Task Probe_that_fails_or_hangs_reports_no_loss()
    {
        var release = new TaskCompletionSource();
        var probe = new FileProbe(() =>
        {
            SpinWait.SpinUntil(() => release.Task.IsCompleted);
            throw new IOException("a stale handle");
        });

        var hung = await Poll.ReadUntilAsync(() => Task.FromResult(probe.Poll()), static result => result.Failure is not null);
        release.SetResult();
        var failed = await Poll.ReadUntilAsync(
            () => Task.FromResult(probe.Poll()), static result => result.Failure == "a stale handle");

        Assert.Equal(new FileProbeResult(Failure: "the file system does not respond"), hung);
        Assert.Null(failed.Loss);
    }

    private static string SettingsOf(TemporaryDirectory directory, string provider) =>
        $"storage {{ provider = {provider}, directory = {HoconText.Quote(directory["data"])} }}";

    private static void Lose(TemporaryDirectory directory, string loss)
    {
        switch (loss)
        {
            case "delete all":
                Directory.Move(directory["data"], directory["deleted"]);
                Directory.Delete(directory["deleted"], recursive: true);
                break;
            case "move all":
                Directory.Move(directory["data"], directory["moved"]);
                break;
            default:
                var journal = Directory.GetFiles(directory["data"], "journal*", SearchOption.AllDirectories)
                    .Single(static file => Path.GetExtension(file) is ".seg" or ".db");
                File.WriteAllText(directory["other"], "an older journal");
                File.Move(directory["other"], journal, overwrite: true);
                break;
        }
    }
}
