using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Files;

/// <summary>Tests that a symbolic link planted in the data directory cannot make the server write elsewhere.</summary>
public sealed class SymbolicLinkTests : IDisposable
{
    private static readonly ServerId N1 = new("n1");

    private readonly TemporaryDirectory _directory = new();

    private RaftStorageSettings Settings => new() { Directory = _directory["data"], Provider = StorageProvider.Sqlite };

    public void Dispose() => _directory.Dispose();

    [UnixTheory(SkipReason.SymbolicLinks)]
    [Trait("Category", LongTest.Category)]
    [InlineData("owner")]
    [InlineData("owner.new")]
    [InlineData("origin")]
    [InlineData("origin.new")]
    [InlineData("confirmed")]
    [InlineData("confirmed.new")]
    public void Symbolic_link_at_a_metadata_file_is_replaced_and_not_followed(string name)
    {
        RaftStorage.Open(Settings, N1, "kv").Dispose();
        var target = _directory["target"];
        File.WriteAllText(target, "mine");
        var link = _directory["data", "kv", "n1", name];
        File.Delete(link);
        File.CreateSymbolicLink(link, target);
        RaftStorage.Open(Settings, N1, "kv").Dispose();
        Assert.Equal("mine", File.ReadAllText(target));
        Assert.Null(new FileInfo(link).LinkTarget);
    }

    [UnixFact(SkipReason.SymbolicLinks)]
    public void Symbolic_link_at_the_lock_file_is_rejected()
    {
        RaftStorage.Open(Settings, N1, "kv").Dispose();
        var link = _directory["data", "kv", "n1", "lock"];
        File.Delete(link);
        File.CreateSymbolicLink(link, _directory["target"]);
        Assert.Contains(
            "is a symbolic link",
            Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(Settings, N1, "kv")).Message,
            StringComparison.Ordinal);
        Assert.False(File.Exists(_directory["target"]));
    }
}
