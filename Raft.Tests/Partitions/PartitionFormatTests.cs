using System.Reflection;
using System.Text;
using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Serialization;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;

namespace Raft.Tests.Partitions;

/// <summary>
/// Tests that partition commands, queries and snapshots keep their serialized format. The format is derived
/// from property names, and an unreadable command is ignored, so after a property rename a replica would silently skip its
/// own log entries.
/// </summary>
public sealed class PartitionFormatTests
{
    [Fact]
    public void Map_commands_keep_their_serialized_format() => AssertRoundTrips<MapCommand>(
        """{"$type":"begin","Partitions":1}""",
        """{"$type":"split","Id":1}""",
        """{"$type":"merge","From":1,"Into":2}""",
        """{"$type":"cancel"}""",
        """{"$type":"use","Use":2,"Server":"a"}""",
        """{"$type":"zone","Zone":"z","Server":"a"}""",
        """{"$type":"discarded","Ordered":1,"Server":"a"}""",
        """{"$type":"want","Servers":["a"],"Id":1,"Changed":2}""",
        """{"$type":"placed","Id":1,"Changed":2}""",
        """{"$type":"founded","Id":1,"Changed":2}""",
        """{"$type":"refound","Id":1,"Changed":2}""",
        """{"$type":"retire","Id":1,"Changed":2}""",
        """{"$type":"move","Slots":8}""",
        """{"$type":"decide","Move":1,"Commits":true}""",
        """{"$type":"moved","Move":1}""",
        """{"$type":"abandon","Move":1,"Reason":"r"}""",
        """{"$type":"finish","Partition":2,"Move":1}""",
        """{"$type":"recover","Server":"a","Chosen":{"Journal":7,"Term":3,"Index":4},"Id":1,"Changed":2}""",
        """{"$type":"reset","Id":1,"Changed":2}""",
        """{"$type":"found","Found":{"Map":"ab","Partitions":[1],"Terms":[3]},"Server":"a"}""",
        """{"$type":"adopt"}""",
        """{"$type":"rebuilt","Owners":[1],"Partitions":[],"Fence":9}""",
        """{"$type":"version","Generation":4,"Version":2}""",
        """{"$type":"schemas","Generation":4,"Packed":"AAAA"}""");

    [Fact]
    public void Commands_for_splittable_partitions_omit_the_fixed_partition_fields()
    {
        Assert.Equal("""{"$type":"begin","Partitions":1}"""u8, PartitionJson.Write<MapCommand>(new InitializeMap(1)));
        Assert.Equal("""{"$type":"open","Slots":[1]}"""u8, PartitionJson.Write<PartitionCommand>(new OpenPartition([1])));
    }

    [Fact]
    public void Fixed_partition_commands_keep_their_serialized_format()
    {
        var begin = """{"$type":"begin","Partitions":1,"IsFixed":true}"""u8.ToArray();
        var open = """{"$type":"open","Slots":[1],"Map":"ab"}"""u8.ToArray();

        Assert.Equal(begin, PartitionJson.Write(PartitionJson.Read<MapCommand>(begin)));
        Assert.Equal(open, PartitionJson.Write(PartitionJson.Read<PartitionCommand>(open)));
    }

    [Fact]
    public void Partition_commands_keep_their_serialized_format() => AssertRoundTrips<PartitionCommand>(
        """{"$type":"open","Slots":[1]}""",
        """{"$type":"epoch"}""",
        """{"$type":"close"}""",
        """{"$type":"freeze","Move":1,"Slots":[2]}""",
        """{"$type":"conclude","Move":1,"IsCommitted":true}""");

    [Fact]
    public void Slot_chunk_keeps_its_serialized_format()
    {
        byte[] command = [0xF7, .. """{"Copy":{"Move":1,"Length":2,"Hash":"AB","Version":3},"Offset":1}"""u8, 0xF7, 1];

        Assert.Equal(command, PartitionJson.Write(PartitionJson.Read<PartitionCommand>(command)));
    }

    [Fact]
    public void Queries_and_results_keep_their_serialized_format()
    {
        AssertRoundTrips<PartitionQuery>(
            """{"$type":"piece","Move":1,"Offset":2,"MaxBytes":3}""",
            """{"$type":"members"}""",
            """{"$type":"changes","Slot":1,"From":2,"Prefix":"AQ=="}""",
            """{"$type":"check","Copy":{"Move":1,"Length":2,"Hash":"AB","Version":3,"State":{"Format":4,"Value":5}}}""",
            """{"$type":"owned"}""",
            """{"$type":"schemas"}""");
        AssertRoundTrips<StepResult>("""{"IsDone":true,"Taken":1}""");
        AssertRoundTrips<ReadMap>("""{"Known":1}""");
        AssertRoundTrips<MapResult>("""{"Map":null,"Refusal":"no"}""");
        Assert.Equal("F6", Convert.ToHexString((byte[])SlotEnvelope.Refusal));
    }

    [Fact]
    public void Map_snapshot_keeps_its_serialized_format() => AssertSnapshotRoundTrips(new MapMachine(), """
        {"Identity":"ab","Generation":9,"LastId":2,
        "Servers":[{"Id":"a","Address":"b","IsMember":false,"Zone":"z","Use":1,"Discards":[2],"Ordered":3}],"Departed":[],
        "Partitions":[{"Id":1,"Replicas":["a"],"Wanted":["a"],"IsBootstrapped":true,"Changed":4}],"Owners":[1],
        "Reshaping":{"From":1,"To":2,"Slots":[5]},"Move":{"Id":8,"From":1,"To":2,"Slots":[6],"IsCommitted":true}}
        """);

    [Fact]
    public void Partition_snapshot_keeps_its_serialized_format() => AssertSnapshotRoundTrips(
        new PartitionMachine(static () => new OneBlock(), new PayloadCodec([])),
        """
        {"IsOpen":true,"Members":{"Index":1,"All":[{"Id":"a","Address":"b","IsVoter":true}]},"Concluded":2,
        "Frozen":{"Move":3,"Slots":[4],"Index":5,"LogTime":6,"Version":7},
        "Incoming":{"Move":8,"Length":9,"Hash":"AB","Version":1},"Taken":5}
        """,
        "piece",
        """{"Empty":[4],"Filled":[{"Number":258,"IndexOffset":1,"TimeOffset":-2,"LastIndex":3}]}""",
        "\u00F5\u0002\u0001",
        "the state of a slot");

    [Fact]
    public void Fixed_partition_snapshot_and_bookmark_keep_their_serialized_format()
    {
        const string Header = """{"Partition":{"Map":"ab","Slots":{"First":1,"Count":2}},"Members":{"Index":3,"All":[]}}""";
        var disk = new OneBlockOnDisk();
        using var machine = new FixedPartitionMachine(disk, new PayloadCodec([]));
        AssertSnapshotRoundTrips(machine, Header, "the state");
        machine.Commit("bookmark"u8.ToArray());
        Assert.Equal($"\u00F7W\0\0\0{Header}bookmark", Encoding.Latin1.GetString(disk.Bookmark.Span));

        using var next = new FixedPartitionMachine(disk, new PayloadCodec([]));
        Assert.Equal("bookmark"u8, next.Open("anywhere").Span);
        Assert.Equal(Header, Encoding.Latin1.GetString(next.TakeSnapshot().Blocks().First().Span));
    }

    private static void AssertRoundTrips<T>(params string[] texts)
        where T : class
    {
        var read = Array.ConvertAll(texts, static text => PartitionJson.Read<T>(Encoding.UTF8.GetBytes(text)));

        Assert.Equal(texts, read.Select(static value => Encoding.UTF8.GetString(PartitionJson.Write(value))));
        Assert.Equal(
            typeof(T).GetCustomAttributes<JsonDerivedTypeAttribute>().Select(static kind => kind.DerivedType)
                .DefaultIfEmpty(typeof(T)),
            read.Select(static value => value.GetType()));
    }

    private static void AssertSnapshotRoundTrips(IStateMachine machine, params string[] texts)
    {
        var blocks = Array.ConvertAll(texts, static text => text.ReplaceLineEndings(string.Empty));
        using var restore = machine.BeginRestore();
        Array.ForEach(blocks, block => restore.Add(Encoding.Latin1.GetBytes(block)));
        restore.Complete();

        using var snapshot = machine.TakeSnapshot();
        Assert.Equal(blocks, snapshot.Blocks().Select(static block => Encoding.Latin1.GetString(block.Span)));
    }

    private sealed class OneBlockOnDisk : OneBlock, IDurableStateMachine
    {
        public ReadOnlyMemory<byte> Bookmark { get; private set; }

        public ReadOnlyMemory<byte> Open(string directory) => Bookmark;

        public void Commit(ReadOnlyMemory<byte> bookmark) => Bookmark = bookmark;

        public void Sync()
        {
        }
    }

    private class OneBlock : IStateMachine, IStateMachineRestore
    {
        private ReadOnlyMemory<byte> _block;

        public object? Apply(in Command command) => null;

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => new BlockSnapshot([_block]);

        public IStateMachineRestore BeginRestore() => this;

        public void Add(ReadOnlyMemory<byte> block) => _block = block;

        public void Check()
        {
        }

        public void Complete()
        {
        }

        public void Dispose()
        {
        }
    }
}
