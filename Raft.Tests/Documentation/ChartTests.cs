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
    public void Container_of_an_application_runs_no_shell()
    {
        var template = File.ReadAllText(Path.Combine(RepositoryFiles.Root, "deploy/helm/raft/templates/servers.yaml"));
        var server = template.Split("- name: server")[1].Split("- name: init")[0];

        Assert.DoesNotMatch(@"\bsh\b", Regex.Replace(server, @"(?s)\{\{- if \$isHost }}.*?\{\{- else }}", string.Empty));
    }

    [Fact]
    public async Task Host_takes_the_path_of_the_raftctl_script_for_no_command()
    {
        var (code, output, _) = await HostCommands.RunAsync(new Dictionary<string, string>(), "/usr/local/bin/raftctl");

        Assert.Equal(0, code);
        Assert.Contains("member", output, StringComparison.Ordinal);
    }
}
