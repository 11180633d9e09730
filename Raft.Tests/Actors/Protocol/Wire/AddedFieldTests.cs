using System.Collections.Concurrent;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Protocol.Wire;

/// <summary>
/// Tests the recipe in docs/internals/protocol-changes.md with a later build that has appended a field to every message,
/// in the way of a hand-written format. <see cref="RecordFormatTests"/> adds numbered fields.
/// </summary>
public sealed class AddedFieldTests(ITestOutputHelper output) : GroupTest(output)
{
    private const long Sent = 300;
    private const long Default = 0;

    private static readonly RaftMessageSerializer Serializer = new(null!, Samples.Codec);

    [Fact]
    public void Every_network_message_is_read_unchanged_by_the_other_build()
    {
        var messages = Samples.All.Select(static sample => sample.Message)
            .Where(static message => MessageTable.IsWireManifest(Serializer.Manifest(message)));

        Assert.All(messages, static message =>
        {
            var expected = Dump.Of(message);
            Assert.Equal((expected, Default), Describe(Transmit(message, isSenderLater: true, isReceiverLater: false)));
            Assert.Equal((expected, Default), Describe(Transmit(message, isSenderLater: false, isReceiverLater: true)));
            Assert.Equal((expected, Sent), Describe(Transmit(message, isSenderLater: true, isReceiverLater: true)));
        });

        static (string, long) Describe((object Message, long Added) read) => (Dump.Of(read.Message), read.Added);
    }

    [Fact]
    public async Task Group_of_both_builds_elects_replicates_and_installs_snapshots_under_either_leader()
    {
        var seen = new ConcurrentDictionary<(Type Type, bool IsSenderLater, bool IsReceiverLater, long Added), bool>();
        Network.Transcodes = (from, to, message) =>
        {
            var read = Transmit(message, IsLater(from), IsLater(to));
            seen[(read.Message.GetType(), IsLater(from), IsLater(to), read.Added)] = true;
            return read.Message;
        };
        StartGroup(3);
        await Leader();

        await CatchUpAsync(leader: this[1], behind: this[2], "a");
        await CatchUpAsync(leader: this[2], behind: this[1], "b");

        var last = await Apply(this[2], "c");
        await Eventually(async () => Assert.Equal(last.Index, (await StatusOf(this[1])).LastApplied));
        Type[] types = [typeof(Heartbeat), typeof(HeartbeatResponse), typeof(AppendEntries), typeof(InstallSnapshot)];
        Assert.All(types, type => Assert.Contains((type, true, false, Default), seen.Keys));
        Assert.All(types, type => Assert.Contains((type, false, true, Default), seen.Keys));
        Assert.Contains((typeof(Heartbeat), true, true, Sent), seen.Keys);

        static bool IsLater(ServerId server) => server != Id(1);
    }

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Snapshots = new() { Plugin = $"test-snapshots.n{number}", TrailingEntries = 0, TrailingBytes = 0 },
    };

    private static (object Message, long Added) Transmit(object message, bool isSenderLater, bool isReceiverLater)
    {
        var format = MessageTable.ByType[message.GetType()];
        var writer = new WireWriter(0);
        format.Write(ref writer, message, Samples.Codec);
        if (isSenderLater)
        {
            writer.Index(Sent);
        }

        var bytes = writer.ToArray();
        if (!isReceiverLater)
        {
            return (Serializer.Read(bytes, format.Manifest), Default);
        }

        var reader = new WireReader(bytes);
        var read = format.Read(ref reader, Samples.Codec);
        return (read, reader.Remaining > 0 ? reader.Index() : Default);
    }

    private async Task CatchUpAsync(TestServer leader, TestServer behind, string command)
    {
        await Eventually(async () =>
        {
            await Ask<object>(await Leader(), new TransferLeadership(leader.Id));
            Assert.Same(leader, await Leader());
        });
        Network.Isolate(behind.Id);
        await Apply(leader, command);
        await ElapseTime(TimeSpan.FromSeconds(5));
        var taken = await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        Network.Heal();
        await Eventually(async () => Assert.Equal(taken.Index, (await StatusOf(behind)).Snapshot.Index));
    }
}
