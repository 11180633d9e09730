using Raft.Commands.Settings;
using Raft.Host.Commands;
using Raft.Host.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Settings;

/// <summary>
/// Tests that the files in <c>hocon/</c> do not conflict in any combination that a user would plausibly use.
/// <see cref="Processes.DiscoveryTests"/> checks that servers configured this way also run.
/// </summary>
public sealed class HoconCombinationTests
{
    private static readonly string[][] Journals = [[], ["sqlite.conf"], ["postgres.conf"]];
    private static readonly string[][] Transports = [[], ["tls.conf"]];
    private static readonly string[][] Clusters = [[], ["cluster.conf"]];
    private static readonly string[][] Groups = [[], ["locks.conf"]];

    public static TheoryData<string> Combinations =>
    [
        .. from journal in Journals
           from transport in Transports
           from cluster in Clusters
           from groups in Groups
           select string.Join(' ', (string[])[.. journal, .. transport, .. cluster, .. groups]),
    ];

    [Theory]
    [MemberData(nameof(Combinations))]
    public void Static_server_list_combines_with_the_other_configuration_files(string files)
    {
        string[] all = ["node.conf", .. Split(files)];
        var environment = new Dictionary<string, string>();
        if (all.Contains("tls.conf") && all.Contains("cluster.conf"))
        {
            // Seed nodes with a different protocol could never be joined. This would go unnoticed, because Raft works without
            // them.
            var refused = Assert.Throws<RaftConfigurationException>(() => Create(all, environment));
            Assert.Contains("set Host__Seeds=host:port", refused.Message, StringComparison.Ordinal);
            environment["Host__Seeds"] = "n1.example:4053";
        }

        Check(Create(all, environment), all);
    }

    [Theory]
    [MemberData(nameof(Combinations))]
    public void Discovery_combines_with_the_other_configuration_files(string files)
    {
        string[] all = ["discovery.conf", .. Split(files).Where(static file => file is not "tls.conf")];
        Dictionary<string, string> environment = new() { ["Host__Seeds"] = "n1:4053", ["Raft__Listen"] = "0.0.0.0:4053" };
        if (files.Contains("tls.conf", StringComparison.Ordinal))
        {
            environment["Raft__Tls__Certificate"] = "/certificates/n1/n1.pfx";
            environment["Raft__Tls__Authority"] = "/certificates/authority.pem";
        }

        var node = Create(all, environment);
        Check(node, all);
        Assert.True(node.Raft.Discovery.Enabled);
        Assert.Empty(node.Raft.InitialConfiguration.Servers);
    }

    [Theory]
    [MemberData(nameof(Combinations))]
    public void Development_cluster_combines_with_the_other_configuration_files(string files)
    {
        string[] all = [.. Split(files).Where(static file => file is not ("tls.conf" or "postgres.conf"))];
        var config = ServerConfiguration.WithFiles(
            NodeConfiguration.Development().WithFallback(NodeConfiguration.Defaults()), all.Select(HoconFiles.PathOf));
        Assert.All(DevelopmentGroup.Configurations(config), node => Check(node, all));
    }

    private static void Check(NodeConfiguration node, string[] files)
    {
        var hasLocks = files.Contains("locks.conf");
        Assert.Equal(hasLocks ? ["kv", "locks"] : ["kv"], node.Groups.Select(static group => group.Group));
        Assert.Equal(hasLocks ? ["locks"] : [], node.Host.LockGroups.AsEnumerable());
    }

    private static NodeConfiguration Create(string[] files, Dictionary<string, string> environment) =>
        NodeConfiguration.Create(HostCommands.WithEnvironment(
            ServerConfiguration.WithFiles(NodeConfiguration.Defaults(), files.Select(HoconFiles.PathOf)), environment));

    private static string[] Split(string files) => files.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
