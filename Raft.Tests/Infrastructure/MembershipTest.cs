namespace Raft.Tests.Infrastructure;

/// <summary>A <see cref="GroupTest"/> with helpers for adding and removing servers.</summary>
public abstract class MembershipTest(ITestOutputHelper output) : GroupTest(output)
{
    protected static string AddressOf(int number) => $"akka.test://raft@n{number}:1";

    /// <summary>Starts a server with an empty configuration, which waits to be added to a group.</summary>
    protected TestServer StartEmpty(int number) =>
        StartServer(SettingsOf(number, 1) with { InitialConfiguration = Configuration.Empty });

    /// <summary>
    /// Starts a single-server group for others to join, using an explicit bootstrap request instead of an initial
    /// configuration.
    /// </summary>
    protected async Task<TestServer> StartFirst()
    {
        var first = StartEmpty(1);
        await Eventually(
            async () => Assert.IsType<ConfigurationChanged>(await Ask<object>(first, new Bootstrap(ConfigurationOf(1)))));
        return first;
    }

    /// <summary>Sends a membership request to every server, retrying until a leader has made the change.</summary>
    protected async Task<ConfigurationChanged> Change(MembershipRequest request)
    {
        ConfigurationChanged? changed = null;
        await Eventually(async () =>
        {
            foreach (var server in Servers)
            {
                if (await Ask<object>(server, request) is ConfigurationChanged done)
                {
                    changed = done;
                }
            }

            Assert.NotNull(changed);
        });
        return changed!;
    }

    protected Task<ConfigurationInfo> ConfigurationAt(TestServer server) =>
        Ask<ConfigurationInfo>(server, new GetConfiguration());

    /// <summary>
    /// Waits until the given servers (by default, all) have the same committed configuration with these members. A trailing
    /// question mark, as in "n4?", marks a nonvoter.
    /// </summary>
    protected Task AwaitCommittedMembers(string members, params TestServer[] servers) => Eventually(async () =>
    {
        foreach (var server in servers.Length == 0 ? [.. Servers] : servers)
        {
            var info = await ConfigurationAt(server);
            Assert.Equal(
                members,
                string.Join(
                    ' ',
                    info.Configuration.Servers.Select(
                        static member => member.Id + (member.Suffrage == Suffrage.Nonvoter ? "?" : string.Empty))));
            Assert.True(info.IsCommitted);
        }
    });

    protected static string ReasonOf(object response) => Assert.IsType<ConfigurationRefused>(response).Reason;

    protected TestServer Other(params TestServer[] excluded) => Servers.First(server => !excluded.Contains(server));
}
