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
}
