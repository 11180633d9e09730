using System.Xml.Linq;
using Raft.Tests.Documentation;

namespace Raft.Tests.Packages;

/// <summary>Tests what users' code may rely on across releases. <c>.ci/packages</c> compares the API with a release's.</summary>
public sealed class SourceCompatibilityTests
{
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
