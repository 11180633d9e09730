using Raft.Tests.Infrastructure;

namespace Raft.Tests.Packages;

/// <summary>Tests that an application loads the typed layer and partitions only if it uses them.</summary>
public sealed class LoadedPackagesTests
{
    [Theory]
    [InlineData("plain", "")]
    [InlineData("hosted", "")]
    [InlineData("typed", "Raft.Tables")]
    [InlineData("partitioned", "Raft.Partitions Raft.Tables")]
    public async Task Application_loads_only_the_layers_that_it_uses(string application, string expected)
    {
        var loaded = await ChildProcess.RunAsync(LayeredApplications.Command, application);

        Assert.Equal(expected, loaded);
    }
}
