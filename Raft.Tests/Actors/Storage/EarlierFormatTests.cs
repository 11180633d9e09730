using Raft.Commands.Offline;
using Raft.Settings;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Storage;

public sealed class EarlierFormatTests
{
    /// <summary>n1 has segment files, and n2 has SQLite databases, one of them with a write-ahead log.</summary>
    [Theory]
    [InlineData("n1", "kv")]
    [InlineData("n2", "kv")]
    [InlineData("n2", "locks")]
    [Trait("Category", LongTest.Category)]
    public async Task Directory_of_a_development_version_is_refused_and_left_unchanged(string server, string group)
    {
        using var directory = new TemporaryDirectory();
        var tarball = Path.Combine(RepositoryFiles.Root, "Raft.Tests", "Data", "servers-0.1.0.tar.gz");
        await DataTarball.UnpackAsync(tarball, directory.Path);
        var settings = new RaftStorageSettings { Directory = directory[server, "data"] };
        var before = StateFiles.Read(directory.Path);

        var start = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(settings, new ServerId(server), group));
        var tool = Assert.Throws<RaftConfigurationException>(() => StoppedServer.Open(settings, new ServerId(server), group));

        Assert.Contains("another storage format. Nothing was changed", start.Message, StringComparison.Ordinal);
        Assert.Equal(start.Message, tool.Message);
        Assert.Equal(before, StateFiles.Read(directory.Path));
    }
}
