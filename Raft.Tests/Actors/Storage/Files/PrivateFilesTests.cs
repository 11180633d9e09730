using System.Runtime.Versioning;
using Raft.Actors.StateMachine.Replica;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence;
using Raft.Tests.Persistence.Migration;

namespace Raft.Tests.Actors.Storage.Files;

/// <summary>Tests that the replicated data reaches neither other users nor the targets of links.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class PrivateFilesTests
{
    private const string Reason = "it uses file modes and symbolic links";
    private const UnixFileMode GroupAndOthers = (UnixFileMode)0b000_111_111;

    [UnixFact(Reason)]
    public async Task No_file_of_a_server_or_its_backup_is_open_to_other_users()
    {
        await using var server = new SingleEntityServer();
        await using var application = new Application(server.System);
        await (await application.StartAsync("ann")).WriteAsync("secret");
        await server.System.Client.RequestAsync<SnapshotTaken>(new TakeSnapshot());
        await server.System.Runtime.Backups.WriteAsync(server.Directory["all.raftbackup"]);
        var root = new DirectoryInfo(server.Directory.Path);

        var open = root.EnumerateFileSystemInfos("*", SearchOption.AllDirectories)
            .Where(static entry => (entry.UnixFileMode & GroupAndOthers) != 0);

        // The group's directory holds only the directories of its servers.
        Assert.Empty(open.Select(static entry => entry.Name).Except(["entities"]));
    }

    [UnixFact(Reason)]
    public void Quarantine_that_is_a_link_is_neither_written_nor_emptied()
    {
        using var directory = new TemporaryDirectory();
        var outside = Directory.CreateDirectory(directory["outside", "state"]).Parent!;
        File.WriteAllText(directory["outside", "state", "precious"], string.Empty);
        Directory.CreateDirectory(directory["server", "state"]);
        Directory.CreateSymbolicLink(directory["server", ReplicaFiles.Quarantine], outside.FullName);
        var files = new ReplicaFiles(directory["server"]);

        Assert.Throws<IOException>(() => files.QuarantineSnapshot(1, 1, [new byte[1]]).ToList());
        Assert.Throws<IOException>(() => files.QuarantineState(ReplicaMarks.None));

        Assert.Equal("precious", Assert.Single(outside.GetFiles("*", SearchOption.AllDirectories)).Name);
    }
}
