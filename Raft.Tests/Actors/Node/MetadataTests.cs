using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

public sealed class MetadataTests(ITestOutputHelper output) : MembershipTest(output)
{
    [Fact]
    public async Task Every_server_shows_the_metadata_of_all_members_and_of_the_leader()
    {
        Start(1, "a");
        Start(2, "b");
        Start(3, null);

        await AwaitMetadata("http=a", "http=b", "");

        var leader = await Leader();
        Assert.Equal(leader.Settings.Metadata, (await StatusOf(Other(leader))).Leader?.Metadata);
        var index = (await ConfigurationAt(leader)).Index;
        await ElapseTime(TimeSpan.FromSeconds(5));
        Assert.Equal(index, (await ConfigurationAt(leader)).Index);
    }

    [Theory]
    [InlineData(true, "new")]
    [InlineData(false, "new")]
    [InlineData(false, null)]
    public async Task Metadata_stays_while_its_server_is_down_and_follows_a_restart(bool isLeader, string? changed)
    {
        string[] expected = ["http=old", "http=old", "http=old"];
        Array.ForEach([1, 2, 3], number => Start(number, "old"));
        await AwaitMetadata(expected);
        var restarted = isLeader ? await Leader() : Other(await Leader());

        await StopAsync(restarted);
        var leader = await LeaderAmong([.. Servers.Where(server => server != restarted)]);
        await ElapseTime(TimeSpan.FromSeconds(3));
        Assert.Equal("old", (await StatusOf(leader)).Configuration.Find(restarted.Id)!.Metadata["HTTP"]);
        Start(NumberOf(restarted.Id), changed);

        expected[NumberOf(restarted.Id) - 1] = changed is null ? string.Empty : $"http={changed}";
        await AwaitMetadata(expected);
    }

    [Fact]
    public async Task Added_server_brings_its_metadata()
    {
        await StartFirst();
        StartServer(SettingsOf(2, 1) with { InitialConfiguration = Configuration.Empty, Metadata = new([new("http", "b")]) });

        await Change(new AddVoter(Id(2), AddressOf(2)));

        await AwaitMetadata(string.Empty, "http=b");
    }

    private void Start(int number, string? http) =>
        StartServer(SettingsOf(number, 3) with { Metadata = http is null ? ServerMetadata.Empty : new([new("http", http)]) });

    private Task AwaitMetadata(params string[] expected) => Eventually(async () =>
    {
        foreach (var server in Servers)
        {
            var status = Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus()));
            Assert.Equal(expected, status.Configuration.Servers.Select(static member => member.Metadata.ToString()));
        }
    });
}
