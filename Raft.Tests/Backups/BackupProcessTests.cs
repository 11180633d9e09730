using Raft.Tests.Processes;

namespace Raft.Tests.Backups;

/// <summary>Tests backing up a running group, and restoring it into another.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class BackupProcessTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Backup_restored_through_a_follower_of_a_new_group_survives_a_leader_kill()
    {
        using var old = new HostGroup(output, size: 1);
        await old.StartAsync();
        var value = new string('x', 50_000);
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(KnownOutcome.Done, (await old.Hosts[0].Client.PutAsync($"k{i:D2}", $"{i} {value}")).Outcome);
        }

        var file = Path.Combine(Path.GetTempPath(), $"raft-test-{Environment.ProcessId}.raftbackup");
        try
        {
            var backup = old.Hosts[0].Run("backup", "create", file, "--url", old.Hosts[0].Options.Http.ToString());
            Assert.True(backup.ExitCode == 0, backup.Text);
            old.Hosts[0].Kill();

            using var group = new HostGroup(output);
            await group.StartAsync();
            Assert.Equal(
                KnownOutcome.Done, (await group.Hosts[0].Client.PutAsync("new", "goes with the state of the new group")).Outcome);
            var leader = await group.LeaderAsync();
            var follower = group.Hosts.First(host => host != leader);

            string[] restore = ["backup", "restore", file, "--yes", "--url", follower.Options.Http.ToString()];
            var identity = follower.Run(restore).Text.Split("--replace ")[1].Split(' ')[0];

            var restored = follower.Run([.. restore, "--replace", identity]);

            Assert.True(restored.ExitCode == 0, restored.Text);
            leader.Kill();
            leader.Start();
            await WriteAsync(group);
            var last = await (await group.LeaderAsync()).Client.GetAsync("last");
            var listing = await group.ConvergedAsync(last.Index);
            Assert.Equal([.. Enumerable.Range(0, 20).Select(static i => $"k{i:D2}"), "last"], listing.Keys.Keys);
            Assert.Equal($"7 {value}", (await group.Hosts[0].Client.GetAsync("k07")).Text);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static async Task WriteAsync(HostGroup group) => await group.EventuallyAsync(async () =>
        Assert.Equal(KnownOutcome.Done, (await (await group.LeaderAsync()).Client.PutAsync("last", "1")).Outcome));
}
