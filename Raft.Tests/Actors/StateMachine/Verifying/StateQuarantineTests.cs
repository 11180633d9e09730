using Raft.Actors.StateMachine.Replica;
using Raft.Backups;

namespace Raft.Tests.Actors.StateMachine.Verifying;

/// <summary>Tests that a replica saves a disputed or outvoted state in memory before it is replaced.</summary>
public sealed class StateQuarantineTests(ITestOutputHelper output) : IntegrityTest(output)
{
    [Fact]
    public async Task Each_side_of_a_dispute_saves_its_state_in_the_quarantine()
    {
        var (_, follower, other) = await StartThree();

        await Diverge(follower, other);

        await Eventually(() =>
        {
            var quarantines = Servers.Select(server => new DirectoryInfo(PathOf(server.Id, "quarantine")));
            Assert.All(quarantines, static one => Assert.True(one.Exists && one.GetFiles("*.raftbackup").Length == 1));
            return Task.CompletedTask;
        });
    }

    [Fact]
    public async Task Outvoted_follower_is_repaired_and_its_old_state_is_kept_as_a_backup()
    {
        var (_, follower, _) = await StartThree();

        await Diverge(follower);

        await AwaitStatus(follower, static status => status.Integrity.Repairs == 1);
        await AwaitConsistent(100);
        var path = Assert.Single(Directory.GetFiles(PathOf(follower.Id, ReplicaFiles.Quarantine)));
        Assert.Contains("balance 99", File.ReadAllText(path), StringComparison.Ordinal);
        Assert.Equal("test", (await BackupClient.VerifyAsync(new MemoryStream(File.ReadAllBytes(path)))).Groups[0].Name);
    }

    [Fact]
    public async Task Outvoted_follower_without_room_writes_neither_state_until_space_is_freed()
    {
        // The disk runs out of space while the check's result is on its way. Earlier, the follower would not get that entry.
        var (_, follower, _) = await StartThree();
        var isFilled = false;
        Network.Drop(message =>
        {
            if (!isFilled && message is AppendEntries { Entries: [.., { Kind: EntryKind.CheckResult }] })
            {
                (isFilled, FreeBytes[follower.Id]) = (true, 2);
            }

            return false;
        });

        await Diverge(follower);

        await AwaitStatus(follower, static status => status.Integrity.Problem?.Contains("bytes of disk space") == true);
        Assert.Empty(Directory.GetFiles(PathOf(follower.Id, ReplicaFiles.Quarantine)));
        FreeBytes.Clear();
        await AwaitConsistent(100);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Restart_during_a_dispute_keeps_the_quarantined_state(bool canSnapshot)
    {
        var (_, follower, other) = await StartThree();
        follower.Snapshots.OnSave = _ => canSnapshot ? Task.CompletedTask : Task.FromException(new IOException("disk full"));
        await Diverge(follower, other);
        await AwaitStatus(follower, static status => status.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority);
        await ElapseTime(TimeSpan.FromSeconds(1));

        await Deploy(fee: 7, isGraceful: false, follower.Id);

        await ElapseTime(TimeSpan.FromSeconds(5));
        var path = Assert.Single(Directory.GetFiles(PathOf(follower.Id, ReplicaFiles.Quarantine)));
        Assert.Contains("balance 99", File.ReadAllText(path), StringComparison.Ordinal);
    }
}
