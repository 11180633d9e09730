using System.Xml.Linq;
using Raft.TestKit;
using Raft.Tests.Documentation;

namespace Raft.Tests.Packages;

/// <summary>Tests what users' code may rely on across releases. <c>.ci/packages</c> compares the API with a release's.</summary>
public sealed class SourceCompatibilityTests
{
    /// <summary>This file must not import Raft.Hosting.</summary>
    [Fact]
    [Trait("Category", Infrastructure.LongTest.Category)]
    public async Task Extension_members_of_the_builder_and_the_runtime_need_no_using_directive()
    {
        await using var cluster = RaftTestCluster.Start(1, static raft => raft.AddLocks().AddDictionary<string, int>("stock"));

        await cluster[0].GetDictionary<string, int>("stock").SetAsync("tea", 1);
        var backup = await cluster[0].Backups.WriteAsync(Stream.Null);

        Assert.Equal(2, await cluster[0].Locks.AddAsync("visits", 2));
        Assert.Equal(["locks", "collections"], backup.Groups.Select(static group => group.Name));
    }

    [Fact]
    public void Status_for_a_probe_is_created_with_an_initializer()
    {
        var status = new RaftStatus { Role = RaftRole.Leader, Term = 3 };

        Assert.Equal((RaftRole.Leader, 3, null), (status.Role, status.Term, status.Leader));
        Assert.Empty(status.Followers);
    }

    /// <summary>CP0005 and CP0006 report a new member that users' classes and fakes would have to implement.</summary>
    [Fact]
    public void No_listed_break_is_a_new_abstract_member()
    {
        var breaks = RepositoryFiles.All.Where(static file => file.EndsWith(".breaks.xml", StringComparison.Ordinal))
            .SelectMany(static file => XDocument.Load(Path.Combine(RepositoryFiles.Root, file)).Descendants("DiagnosticId"))
            .Select(static id => id.Value);

        Assert.DoesNotContain(breaks, static id => id is "CP0005" or "CP0006");
    }
}
