using System.Text.RegularExpressions;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Documentation;

/// <summary>Tests rules of the Helm chart that only a real cluster would otherwise reveal.</summary>
public sealed class ChartTests
{
    [Theory]
    [InlineData("startupProbe")]
    [InlineData("livenessProbe")]
    public void Probe_that_kills_a_pod_has_its_own_grace_period(string probe) => Assert.Matches(
        $@"( +){probe}:\r?\n(\1  .+\n)*\1  terminationGracePeriodSeconds: 30\b",
        File.ReadAllText(Path.Combine(RepositoryFiles.Root, "deploy/helm/raft/templates/servers.yaml")));

    [Fact]
    public void Containers_and_hooks_run_only_the_host()
    {
        var template = File.ReadAllText(Path.Combine(RepositoryFiles.Root, "deploy/helm/raft/templates/servers.yaml"));
        var commands = Regex.Matches(template, "command:.*");

        Assert.NotEmpty(commands);
        Assert.All(commands, static command => Assert.Matches(@"^command: \[(dotnet|/usr/local/bin/raftctl),", command.Value));
    }

    [Fact]
    public void Init_container_gets_its_signal_only_after_it_has_had_time_to_start() => Assert.Matches(
        @"preStop:\s+sleep:",
        File.ReadAllText(Path.Combine(RepositoryFiles.Root, "deploy/helm/raft/templates/servers.yaml")).Split("pod, init,")[1]);

    [Fact]
    public async Task Host_takes_the_path_of_the_raftctl_script_for_no_command()
    {
        var (code, output, _) = await HostCommands.RunAsync(new Dictionary<string, string>(), "/usr/local/bin/raftctl");

        Assert.Equal(0, code);
        Assert.Contains("member", output, StringComparison.Ordinal);
    }
}
