using System.Text.Json;
using Raft.Backups;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Backups.Archiving;

namespace Raft.Tests.Hosting;

/// <summary>Tests a real server whose state machine does not flush the writer of its snapshot.</summary>
public sealed class UnloadableSnapshotTests
{
    [Fact]
    public async Task Backup_fails_and_the_fixed_build_replays_all_commands()
    {
        var flushes = false;
        await using var cluster = new ArchivingCluster { Settings = "snapshots.trailing-entries = 0" };
        cluster.Groups = raft => raft.AddGroup(ArchivingCluster.Diary, () => new Counter(flushes));
        await cluster.Start().Client.ApplyAsync("first");

        var failure = await Assert.ThrowsAsync<BackupException>(() => cluster.Runtime.Backups.WriteAsync(Stream.Null));

        Assert.Contains("cannot load its own snapshot", failure.Message);
        await cluster.WaitForProblemAsync(HealthCheckKind.Snapshots, "Deploy a build that fixes this");

        // Neither this check nor the stop may record the hash of the broken bytes.
        await cluster.Client.VerifyReplicasAsync();
        await cluster.Client.ApplyAsync("second");
        await cluster.StopAsync();
        flushes = true;
        Assert.Equal(3L, (await cluster.Start().Client.ApplyAsync("third")).Result);
        await cluster.Runtime.Backups.WriteAsync(Stream.Null);
    }

    private sealed class Counter(bool flushes) : IStateMachine
    {
        private long _count;

        public object? Apply(in Command command) => ++_count;

        public object? Query(object query) => _count;

        public IStateMachineSnapshot TakeSnapshot() =>
            StreamSnapshot.Canonical(stream => new StreamWriter(stream) { AutoFlush = flushes }.Write(_count), "counter/1");

        public IStateMachineRestore BeginRestore() =>
            StreamRestore.Of(static stream => JsonSerializer.Deserialize<long>(stream), count => _count = count);
    }
}
