using Raft.Actors.Serialization;
using Raft.Actors.Settings;

namespace Raft.Tests.Packages;

public sealed class OptionalPackageTests
{
    [Fact]
    public void A_package_that_is_there_is_found() =>
        Assert.NotNull(OptionalPackage.Find<IObjectFormats>("Raft.Hyperion", "HyperionFormats"));

    [Fact]
    public void One_that_is_missing_is_named_with_what_to_do()
    {
        Assert.Null(OptionalPackage.Find<IObjectFormats>("Raft.Nowhere", "Anything"));

        var refusal = Assert.Throws<RaftConfigurationException>(
            () => OptionalPackage.Require<IObjectFormats>("Raft.Nowhere", "Anything", "raft.storage.provider = 'postgres'"));

        Assert.Equal(
            "raft.storage.provider = 'postgres': requires the package Raft.Nowhere; add it to the application (dotnet add "
            + "package Raft.Nowhere)",
            refusal.Message);
    }
}
