using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Supervision;

/// <summary>Tests a node whose restart was due just before its damaged journal was moved aside.</summary>
public sealed class JournalQuarantineRaceTests(ITestOutputHelper output) : GroupTest(output)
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
