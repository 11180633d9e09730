using Raft.Actors.Storage.Files;
using Raft.Commands;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Commands.Offline;

/// <summary>
/// Tests that a stopped server's files keep their owner when an administrator runs maintenance commands as root.
/// </summary>
public sealed class FileOwnershipTests : IDisposable
{
    private const string Owner = "12345:23456";

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [RootFact]
    public async Task Files_created_by_root_belong_to_the_owner_of_the_server_directory()
    {
        var settings = new RaftStorageSettings { Directory = _directory["data"], Provider = StorageProvider.Files };
        await StoppedServerContract.SeedAsync(settings, "kv");
        var folder = Path.Combine(settings.Directory, "kv", "n1");
        Spawner.Run("chown", "-R", Owner, settings.Directory);
        Spawner.Run("chmod", "-R", "u=rwX,g=rX,o=", settings.Directory);

        // The lock file is created by the first process that needs it.
        File.Delete(Path.Combine(folder, "lock"));

        foreach (var command in (string[][])
            [
                ["offline", "recover", "--servers", "n1@127.0.0.1:4053", "--yes"],
                ["offline", "recover", "--servers", "n1@127.0.0.1:4054", "--yes"],
            ])
        {
            var (code, output, error) = await StoppedServerContract.RunAsync(
                settings, "kv", command);
            Assert.True(code == ExitCode.Success, output + error);
            Assert.All(Directory.GetFiles(folder), static file => Assert.Equal(
                (file, new FileOwner(12345, 23456, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead)),
                (file, FileOwner.Of(file)!.Value)));
        }
    }

    [RootFact]
    public void Replaced_file_keeps_its_owner_and_mode()
    {
        var file = _directory["n1.pfx"];
        AtomicFile.Replace(file, static _ => [1], isDurable: true);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, FileOwner.Of(file)!.Value.Mode);
        Spawner.Run("chown", Owner, file);
        Spawner.Run("chmod", "440", file);

        AtomicFile.Replace(file, static _ => [2], isDurable: true);

        Assert.Equal([2], File.ReadAllBytes(file));
        Assert.Equal(new FileOwner(12345, 23456, UnixFileMode.UserRead | UnixFileMode.GroupRead), FileOwner.Of(file));
    }
}
