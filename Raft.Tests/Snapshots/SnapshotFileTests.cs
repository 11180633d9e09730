using Raft.Tests.Processes;

namespace Raft.Tests.Snapshots;

/// <summary>Tests exporting a snapshot from a running group, and importing it into another.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class SnapshotFileTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Snapshot_imported_through_a_follower_of_a_new_group_survives_a_leader_kill()
    {
        using var old = new HostGroup(output);
        await old.StartAsync();
        var value = new string('x', 50_000);
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(KnownOutcome.Done, (await old.Hosts[0].Client.PutAsync($"k{i:D2}", $"{i} {value}")).Outcome);
        }

        var file = Path.Combine(Path.GetTempPath(), $"raft-test-{Environment.ProcessId}.raftsnap");
        try
        {
            var exported = old.Hosts[0].Run("snapshot", "export", file, "--url", old.Hosts[0].Options.Http.ToString());
            Assert.True(exported.ExitCode == 0, exported.Text);
            foreach (var host in old.Hosts)
            {
                host.Kill();
            }

            using var group = new HostGroup(output);
            await group.StartAsync();
            Assert.Equal(
                KnownOutcome.Done, (await group.Hosts[0].Client.PutAsync("new", "goes with the state of the new group")).Outcome);
            var leader = await group.LeaderAsync();
            var follower = group.Hosts.First(host => host != leader);

            // The new group has the same name but a different identity, so the import must be confirmed with --from.
            var refused = follower.Run("snapshot", "import", file, "--yes", "--url", follower.Options.Http.ToString());
            Assert.True(
                refused.ExitCode == 1
                    && refused.Text.Contains("a different group that is also named 'kv'", StringComparison.Ordinal),
                refused.Text);
            var imported = follower.Run(
                "snapshot", "import", file, "--yes", "--from", "kv", "--url", follower.Options.Http.ToString());

            Assert.True(imported.ExitCode == 0, imported.Text);
            leader.Kill();
            leader.Start();
            var last = await WriteAsync(group);
            var listing = await group.ConvergedAsync(last.Index);
            Assert.Equal([.. Enumerable.Range(0, 20).Select(static i => $"k{i:D2}"), "last"], listing.Keys.Keys);
            Assert.Equal($"7 {value}", (await group.Hosts[0].Client.GetAsync("k07")).Text);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static async Task<HostResponse> WriteAsync(HostGroup group)
    {
        HostResponse? response = null;
        await group.EventuallyAsync(async () =>
        {
            response = await (await group.LeaderAsync()).Client.PutAsync("last", "1");
            Assert.Equal(KnownOutcome.Done, response.Outcome);
        });
        return response!;
    }
}
