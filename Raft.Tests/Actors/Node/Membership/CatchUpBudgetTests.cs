using Raft.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Membership;

public sealed class CatchUpBudgetTests(ITestOutputHelper output) : MembershipTest(output)
{
    protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Membership = new MembershipSettings { CatchUpBytesPerSecond = 200_000 },
        Snapshots = new SnapshotSettings { Plugin = $"test-snapshots.n{number}", TrailingEntries = 0 },
    };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Catch_up_of_a_new_server_is_limited_to_the_configured_byte_rate(bool asSnapshot)
    {
        await StartFirst();
        for (var count = 0; count < 50; count++)
        {
            await Apply(await Leader(), new string('x', 20_000));
        }

        if (asSnapshot)
        {
            await Ask<SnapshotTaken>(this[1], new TakeSnapshot());
            await Eventually(async () => Assert.InRange((await StatusOf(this[1])).FirstLogIndex, 50, 60));
        }

        StartEmpty(2);
        var startedAt = Now;
        await Change(new AddVoter(Id(2), AddressOf(2)));

        Assert.InRange((Now - startedAt).TotalSeconds, 4.5, 7);
    }
}
