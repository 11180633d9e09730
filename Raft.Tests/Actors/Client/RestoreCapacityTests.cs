using Raft.Actors.Client;
using Raft.Actors.Node;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests that a restore must fit on every running replica, and not only on the leader.</summary>
public sealed class RestoreCapacityTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private const long Reserve = 1_000_000;

    private static readonly ReadOnlyMemory<byte>[] State = [Bytes(new string('x', 1000))];

    private volatile TestServer? _follower;
    private volatile Func<long, bool> _isHeapFull = static _ => false;
    private long _room = Reserve;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task State_that_does_not_fit_into_the_heap_of_a_follower_is_refused(bool isKnownFromItsSize)
    {
        var client = await StartAsync();
        _isHeapFull = bytes => isKnownFromItsSize == bytes > 0;

        var refusal = await Assert.ThrowsAsync<RaftRequestException>(() => client.RestoreSnapshotAsync(State));

        Assert.Contains($"on server {_follower!.Id}, the heap is full", refusal.Message);
        await client.ApplyAsync(Bytes("after"));
        Assert.Equal("before,after", Text((await client.ReadAsync(Bytes(""))).Result));
    }

    [Fact]
    public async Task Groups_that_share_a_disk_must_fit_together()
    {
        var client = await StartAsync();
        _room = 500_000;
        var checks = new RestoreChecks(WaitTimeout, default);
        await checks.RequireRoomAsync(client, new CheckRestore(100_000, null));

        var refusal = await Assert.ThrowsAsync<RaftRequestException>(
            () => checks.RequireRoomAsync(client, new CheckRestore(100_000, null)));

        Assert.Contains($"server {_follower!.Id} needs about 600000 bytes", refusal.Message);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Restore_succeeds_while_a_minority_is_down()
    {
        var client = await StartAsync();
        await StopAsync(_follower!);

        await client.RestoreSnapshotAsync(State);

        Assert.Equal(1000, Text((await client.ReadAsync(Bytes(""))).Result).Length);
    }

    private protected override RaftSettings SettingsOf(int number, int size) =>
        base.SettingsOf(number, size) with { Admission = new AdmissionSettings { DiskReserve = Reserve } };

    private protected override RaftEnvironment Customize(RaftEnvironment environment)
    {
        return environment with
        {
            MeasureDisk = () => (Reserve + (IsFollower() ? _room : Reserve), 10 * Reserve),
            RestoreResources = new(null, bytes => IsFollower() && _isHeapFull(bytes) ? "the heap is full" : null),
        };

        bool IsFollower() => environment.Settings.ServerId == _follower?.Id;
    }

    private async Task<RaftClient> StartAsync()
    {
        StartGroup(3);
        var leader = await Leader();
        _follower = Servers.First(server => server.Id != leader.Id);
        var actors = ConfigurationOf(3).Servers.ToDictionary(
            static server => server.Address, server => this[NumberOf(server.Id)].Supervisor);
        var settings = new RaftClientSettings { Group = "test", Contacts = [.. actors.Keys] };
        var client = new RaftClient(Sys.ActorOf(RaftClientActor.Props(settings, address => actors[address], 7)));
        await client.ApplyAsync(Bytes("before"));
        return client;
    }
}
