using System.Text.RegularExpressions;

namespace Raft.Tests.Architecture;

/// <summary>Tests that no test disturbs those that run in parallel with it.</summary>
public sealed partial class TestIsolationTests
{
    /// <summary>
    /// A forced collection suspends every thread of the test process. Pauses of 650 ms were measured, which is long enough to
    /// time out another test's request, and nearly to depose its leader.
    /// </summary>
    [Fact]
    public void Tests_that_force_a_garbage_collection_run_alone()
    {
        var collecting = SourceFiles.Of("Raft.Tests").Where(static file => file.Lines.Any(ForcedCollection().IsMatch)).ToList();

        var parallel = collecting.Where(static file => !file.Lines.Any(RunsAlone().IsMatch)).Select(static file => file.Path);

        Assert.NotEmpty(collecting);
        Assert.Empty(parallel);
    }

    [GeneratedRegex(@"GC\.Collect\(|GC\.GetTotalMemory\((forceFullCollection: )?true")]
    private static partial Regex ForcedCollection();

    [GeneratedRegex(@"^\[Collection\((NonParallelTests|ProcessGroup)\.Name\)\]")]
    private static partial Regex RunsAlone();
}
