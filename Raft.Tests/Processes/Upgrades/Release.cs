using System.Diagnostics;
using Raft.Tests.Documentation;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>The programs of the current build or of an earlier release: Raft.Host, and test/Applications/depot.</summary>
internal sealed record Release(string Version, string HostDirectory, string DepotDirectory, string DepotAssembly)
{
    public static Release Current { get; } =
        new(Capabilities.LocalVersion.Split('+')[0], HostOptions.CurrentBuild, AppContext.BaseDirectory, "Raft.Tests.dll");

    /// <summary>Builds a release from the repository's history, unless an earlier run has done so.</summary>
    public static Release Build(string version)
    {
        var script = Path.Combine(RepositoryFiles.Root, ".ci", "earlier-release");
        var depot = Spawner.Run("bash", script, version, Path.Combine(RepositoryFiles.Root, "test", "Applications", "depot"));
        return new Release(version, Path.Combine(Spawner.Run("bash", script, version).Trim(), "host"), depot.Trim(), "depot.dll");
    }

    public HostOptions AsHost(HostOptions options) => options with { ProgramDirectory = HostDirectory };

    public HostOptions AsDepot(HostOptions options) =>
        AsHost(options) with { ProgramDirectory = DepotDirectory, Assembly = DepotAssembly, Command = "depot" };

    /// <summary>Runs this release's command line in a host's directory and environment, and requires it to succeed.</summary>
    public async Task<string> RunAsync(HostProcess host, params string[] arguments)
    {
        var (code, output, error) = await TryRunAsync(host, arguments);
        Assert.True(code == 0, $"{Version}: {string.Join(' ', arguments)} exited with {code}: {output} {error}");
        return output;
    }

    public async Task<(int Code, string Output, string Error)> TryRunAsync(HostProcess host, params string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet", [Path.Combine(HostDirectory, "Raft.Host.dll"), .. arguments])
        {
            WorkingDirectory = host.Options.Directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in host.Options.Environment)
        {
            start.Environment[name] = value;
        }

        using var process = Spawner.Start(start);
        var (output, error) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return (process.ExitCode, await output, await error);
    }
}
