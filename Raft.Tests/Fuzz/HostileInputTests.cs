using Raft.Fuzz.Running;
using Raft.Fuzz.Targets;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Fuzz;

/// <summary>
/// Runs a small number of hostile inputs against each Raft.Fuzz target (docs/internals/fuzzing.md, Fuzzing); <c>.ci/full</c>
/// runs many more, with coverage feedback. <c>RAFT_TEST_SEED</c> repeats a failure.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", TestSeed.Category)]
public sealed class HostileInputTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("messages", 200_000)]
    [InlineData("json", 50_000)]
    [InlineData("hyperion", 50_000)]
    [InlineData("rows", 50_000)]
    [InlineData("inbound-filter", 100_000)]
    [InlineData("transport", 20_000)]
    [InlineData("wire", 1000)]
    [InlineData("http", 1000)]
    [Trait("Category", LongTest.Category)]
    public async Task Fuzz_target_reports_no_finding(string name, int inputs)
    {
        await using var targets = new TargetList();
        var target = await targets.FindAsync(name);

        var report = await Fuzzer.RunAsync(target, (ulong)TestSeed.Value, inputs, TimeSpan.MaxValue);

        output.WriteLine(report.ToString());
        Assert.True(report.Finding is null, report.ToString());
        Assert.Equal(inputs, report.Inputs);
        if (target is InboundFilterTarget filter)
        {
            // A filter that accepted nothing would leave nothing to compare, and would pass vacuously.
            Assert.InRange(filter.AdmittedCount, report.Inputs / 100, report.Inputs);
        }
    }
}
