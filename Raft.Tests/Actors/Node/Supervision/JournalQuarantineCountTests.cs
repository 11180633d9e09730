using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Supervision;

/// <summary>Tests that a running node counts a quarantine of its journal, of which its supervisor has learned late.</summary>
public sealed class JournalQuarantineCountTests(ITestOutputHelper output) : GroupTest(output)
{
    [Fact]
    public async Task Quarantine_is_counted_as_a_repair_by_a_node_that_has_already_started()
    {
        StartGroup(1);
        var server = await Leader();

        server.Supervisor.Tell(new JournalQuarantined("quarantine"));

        Assert.Equal(1, (await Ask<RaftStatus>(server, new GetStatus())).Integrity.Repairs);
    }
}
