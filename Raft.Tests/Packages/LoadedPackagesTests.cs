using System.Diagnostics;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Packages;

/// <summary>Tests that an application loads the typed layer only if it uses it.</summary>
public sealed class LoadedPackagesTests
{
    private const string Project = "Raft.Tests.Layers";

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("hostless", "")]
    [InlineData("hosted", "")]
    [InlineData("typed", "Raft.Tables")]
    public async Task Application_loads_only_the_layers_that_it_uses(string application, string expected)
    {
        var program = Path.Combine(RepositoryFiles.OutputOf(Project), $"{Project}.dll");
        var start = new ProcessStartInfo("dotnet", [program, application])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        try
        {
            var output = process.StandardOutput.ReadToEndAsync();
            var error = process.StandardError.ReadToEndAsync();
            await process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(3));

            Assert.True(process.ExitCode == 0, await output + await error);
            Assert.Contains($"layers: [{expected}]", await output, StringComparison.Ordinal);
        }
        finally
        {
            process.Kill();
        }
    }
}
