using System.Diagnostics;
using Raft.Tests.Documentation;

namespace Raft.Tests.Processes;

/// <summary>Tests that the benchmarks measure requests that succeed.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class BenchmarkSidesTests
{
    private const string Project = "Raft.Benchmarks";

    [Fact]
    public async Task Every_side_of_the_comparison_completes_requests()
    {
        var (exitCode, output) = await RunAsync("compare", "check");

        Assert.True(exitCode == 0, output);
        Assert.Contains("tell-apply-hyperion-client-only works", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Comparison_whose_requests_fail_exits_with_an_error_and_prints_no_table()
    {
        var (exitCode, output) = await RunAsync("compare", "--sides", "json", "--warm-up", "1", "--hocon", "raft.types = []");

        Assert.Equal(1, exitCode);
        Assert.Contains("requests failed", output, StringComparison.Ordinal);
        Assert.DoesNotContain("ops/s", output, StringComparison.Ordinal);
    }

    private static async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        var program = Path.Combine(RepositoryFiles.OutputOf(Project), $"{Project}.dll");
        var start = new ProcessStartInfo("dotnet", [program, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        try
        {
            var output = process.StandardOutput.ReadToEndAsync();
            var error = process.StandardError.ReadToEndAsync();
            await process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(10));
            return (process.ExitCode, await output + await error);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
