using Raft.Actors.Protocol.Payloads;

namespace Raft.Tests.Packages;

public sealed class OptionalPackageTests
{
    [Fact]
    public void Installed_package_is_found() =>
        Assert.NotNull(OptionalPackage.TryCreate<IObjectFormats>("Raft.Hyperion", "HyperionFormats"));

    /// <summary>With System.Linq.Async 6 among the dependencies of Raft.Sql, this does not compile.</summary>
    [Fact]
    public async Task Async_LINQ_is_unambiguous_beside_the_SQL_package() =>
        Assert.Equal([2], await AsyncEnumerable.Range(1, 2).Where(static number => number > 1).ToListAsync());

    [Fact]
    public void Missing_package_error_names_the_package_and_the_remedy()
    {
        Assert.Null(OptionalPackage.TryCreate<IObjectFormats>("Raft.Nowhere", "Anything"));

        var refusal = Assert.Throws<RaftConfigurationException>(
            () => OptionalPackage.Require<IObjectFormats>("Raft.Nowhere", "Anything", "raft.storage.provider = 'postgres'"));

        Assert.Equal(
            "raft.storage.provider = 'postgres': requires the package Raft.Nowhere; add it to the application (dotnet add "
            + "package Raft.Nowhere)",
            refusal.Message);
    }
}
