using Raft.Backups;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Backups.Archiving;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Backups.Archiving.ArchivingCluster;

namespace Raft.Tests.Backups;

/// <summary>
/// Tests that an operator's commands act on the cluster of the contacted process, although its servers' addresses also lead to
/// another one: a cluster that has got the address of a dead server, or the original of a copy.
/// </summary>
[Trait("Category", LongTest.Category)]
public sealed class OtherClusterTests : IAsyncLifetime, IAsyncDisposable
{
    private readonly ArchivingCluster _production = new(3);
    private readonly MemoryStream _oldBackup = new();
    private ArchivingCluster? _other;

    private RaftRuntime Survivor => _production.Servers[1];

    public async Task InitializeAsync()
    {
        await _production.Start().WriteAsync("old");
        await _production.Runtime.Backups.WriteAsync(_oldBackup);
        _oldBackup.Position = 0;
        await _production.WriteAsync("new");
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await (_other?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _production.DisposeAsync();
        await _oldBackup.DisposeAsync();
    }

    [Fact]
    public async Task Backup_and_restore_ignore_another_cluster_at_a_dead_servers_address()
    {
        var stranger = await ReplaceFirstServerAsync();

        using var backup = new MemoryStream();
        var manifest = await Survivor.Backups.WriteAsync(backup);
        await Survivor.Backups.RestoreAsync(_oldBackup);

        Assert.Equal(["old", "new"], await NotesOfAsync(backup, manifest));
        Assert.Equal(["old"], await ReadNotesAsync(Survivor));
        Assert.Equal(["foreign"], await ReadNotesAsync(stranger.Runtime));
    }

    [Fact]
    public async Task Erasure_does_not_count_another_clusters_server_as_a_member()
    {
        await ReplaceFirstServerAsync();

        // The other members wait for half of this time before they erase the sessions' results.
        var options = new BackupOptions { RetryTimeout = TimeSpan.FromSeconds(10) };
        var failure = await Assert.ThrowsAsync<BackupException>(() => Survivor.Backups.EraseDeletedAsync(options));

        Assert.Contains("server n0 refused: another server responds at its address", failure.Message);
    }

    [Fact]
    public async Task Verdict_counts_a_server_as_unreachable_if_another_cluster_has_its_address()
    {
        await ReplaceFirstServerAsync();
        await ReadNotesAsync(Survivor);

        var cluster = await ClusterHealth.SurveyAsync(Survivor.ActorSystem, Diary, Store.WaitTimeout, default);

        var group = Assert.Single(cluster.Groups);
        Assert.Equal(MemberState.Unreachable, group.Members[0].State);
        Assert.True(group.Needs(new ServerId("n1")));
        Assert.Contains($"another cluster responds at {_production.AddressOf(0)}", cluster.Verdict);
    }

    /// <summary>The copy's log still has production's addresses, so its clients reach production's leader.</summary>
    [Fact]
    public async Task Restore_and_erasure_through_a_copy_of_the_disks_leave_the_original_alone()
    {
        await _production.StopAsync();
        _other = new ArchivingCluster(3) { ClientTimeout = TimeSpan.FromSeconds(3) };
        var files = Directory.GetFiles(_production.DiskOf("n0"), "*", SearchOption.AllDirectories);
        foreach (var file in files.Where(static path => Path.GetFileName(path) != "origin"))
        {
            var copy = Path.Combine(_other.DiskOf("n0"), Path.GetRelativePath(_production.DiskOf("n0"), file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        await ReadNotesAsync(_production.Start().Runtime);
        _other.Start();
        await WaitAsync(async () => !(await _other.StatusAsync()).Identity.IsNone);

        await Assert.ThrowsAsync<BackupException>(() => _other.Runtime.Backups.RestoreAsync(_oldBackup));
        await Assert.ThrowsAsync<BackupException>(() => _other.Runtime.Backups.EraseDeletedAsync());

        Assert.Equal(["old", "new"], await ReadNotesAsync(Survivor));
    }

    private static async Task<IEnumerable<string>> ReadNotesAsync(RaftRuntime process) =>
        ((Notes)(await process.GetClient(Diary).ReadAsync(new ReadNotes())).Result!).Keys;

    /// <summary>Starts another cluster of one server, with the ID and the address of production's first.</summary>
    private async Task<ArchivingCluster> ReplaceFirstServerAsync()
    {
        var identity = (await _production.StatusAsync()).Identity;

        // A leader could otherwise reach the new server while that is empty, and take it for a member with a new disk.
        await Task.WhenAll(_production.Servers.Select(static server => server.DisposeAsync().AsTask()));
        _other = new ArchivingCluster { Settings = $$"""servers = [{ id = n0, address = "{{_production.AddressOf(0)}}" }]""" };
        await _other.Start().WriteAsync("foreign");

        // Its term is then higher than production's.
        for (var restarts = 0; restarts < 6; restarts++)
        {
            await _other.RestartAsync();
            await ReadNotesAsync(_other.Runtime);
        }

        Assert.NotEqual(identity, (await _other.StatusAsync()).Identity);
        await _production.RestartServerAsync(2);
        await _production.RestartServerAsync(1);
        return _other;
    }
}
