using Raft.Actors.Node;
using Raft.Actors.Storage.Segments;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Services.Disk;

public sealed class DiskMonitorTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private const long Mebibyte = 1024 * 1024;

    private long _freeMebibytes = 1000;

    [Fact]
    public async Task Journal_is_asked_to_delete_its_spare_files_before_the_disk_reaches_its_reserve()
    {
        var journal = CreateTestProbe();
        SegmentJournals.Of(Sys)[SettingsOf(1, 1).PersistenceId] = journal;
        StartGroup(1);
        var leader = await Leader();
        Assert.IsType<Applied>(await leader.Supervisor.Ask<object>(new Apply(Bytes("a")), WaitTimeout));
        Assert.Empty(journal.Messages);

        Volatile.Write(ref _freeMebibytes, 400);

        await Poll.UntilPassedAsync(async () =>
        {
            Assert.IsType<Applied>(await leader.Supervisor.Ask<object>(new Apply(Bytes("b")), WaitTimeout));
            Assert.NotEmpty(journal.Messages);
        });
        await journal.ExpectMsgAsync<DeleteSpareFiles>();
    }

    private protected override RaftEnvironment Customize(RaftEnvironment environment) =>
        environment with { MeasureDisk = () => (Volatile.Read(ref _freeMebibytes) * Mebibyte, 10_000 * Mebibyte) };
}
