using System.Buffers;
using System.Runtime.InteropServices;
using CsCheck;
using MessagePack;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Protocol.Wire;

public sealed class RecordFormatTests
{
    private static readonly RaftMessageSerializer Serializer = new(null!, Samples.Codec);

    private static readonly Gen<LaterLine> GenLine = Gen.Select(
        Gen.Long[0, long.MaxValue], Gen.String[Gen.Char['\0', '\uD7FF'], 0, 40], Gen.Long,
        static (count, note, change) => new LaterLine(count) { Notes = [note, note], Change = change });

    private static readonly Gen<LaterOrder> GenOrder = Gen.Select(
        GenLine.Array[0, 20], Gen.Enum<RaftOutcome>(), Gen.TimeSpan.Nullable(), Gen.Int[0, int.MaxValue],
        static (lines, outcome, wait, priority) => new LaterOrder([.. lines], outcome) { Wait = wait, Priority = priority });

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Record_round_trips_with_any_valid_values() =>
        GenOrder.TryEach(static order => Assert.Equal(Dump.Of(order), Dump.Of(Read<LaterOrder>(Write(order)))));

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Added_fields_are_skipped_by_an_earlier_release_and_keep_their_initial_values_in_a_later_one() =>
        GenOrder.TryEach(static order =>
        {
            var known = new Order([.. order.Lines.Select(static line => new Line(line.Count))], order.Outcome);
            Assert.Equal(Dump.Of(known), Dump.Of(Read<Order>(Write(order))));

            var initial = new LaterOrder([.. order.Lines.Select(static line => new LaterLine(line.Count))], order.Outcome);
            Assert.Equal(Dump.Of(initial), Dump.Of(Read<LaterOrder>(Write(known))));
        });

    [Theory]
    [InlineData("f.nl", """["n1"]""", "has 1 fields")]
    [InlineData("f.nl", """[null, null]""", "LeaderId is missing")]
    [InlineData("f.nl", """["n 1", null]""", "invalid characters")]
    [InlineData("f.ir", """[null]""", "Reason is missing")]
    [InlineData("f.ir", """[1]""", "invalid InvalidRequest")]
    [InlineData("f.ir", """{"Reason": "x"}""", "invalid InvalidRequest")]
    [InlineData("f.sd", """[3]""", "3 is not a valid RaftOutcome")]
    [InlineData("f.sd", """[257]""", "invalid ShuttingDown")]
    [InlineData("r.v", """[1, -1]""", "invalid LeaderVerified")]
    [InlineData("r.v", """[1, -9000000000]""", "invalid LeaderVerified")]
    [InlineData("r.sr", """[1, 1, 2147483648]""", "invalid SessionRegistered")]
    [InlineData("r.l", """[1, "n1", null, ["name", null]]""", "Requests is missing")]
    [InlineData("r.l", """[1, "n1", null, ["name", [null]]]""", "invalid LeaderInfo")]
    [InlineData("r.v", """[1, null]""", "Index is missing")]
    public void Value_outside_the_bounds_of_its_type_is_refused(string manifest, string json, string reason)
    {
        byte[] bytes = [ReplyFormat.Version, .. MessagePackSerializer.ConvertFromJson(json)];

        var refusal = Assert.Throws<MalformedMessageException>(() => Serializer.Read(bytes, manifest));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("f.ir", "91A1FF", "UTF-8")]
    [InlineData("r.v", "9201CF8000000000000000", "invalid LeaderVerified")]
    [InlineData("r.v", "930101DBFFFFFFFF", "invalid LeaderVerified")]
    [InlineData("r.v", "930101C6FFFFFFFF", "invalid LeaderVerified")]
    [InlineData("r.v", "930101C9FFFFFFFF01", "invalid LeaderVerified")]
    public void Bytes_that_no_value_encodes_are_refused(string manifest, string hex, string reason)
    {
        byte[] bytes = [ReplyFormat.Version, .. Convert.FromHexString(hex)];

        var refusal = Assert.Throws<MalformedMessageException>(() => Serializer.Read(bytes, manifest));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void List_is_refused_beyond_its_limit()
    {
        static byte[] WithLines(int count) => Write(new Order([.. Enumerable.Repeat(new Line(1), count)], RaftOutcome.Done));
        var longest = WithLines(ValueFormat.MaxItems);

        // After the order's header and the list's come two bytes of its length. The last byte is the outcome.
        byte[] tooLong = [.. longest[..^1], .. Write(new Line(1)), longest[^1]];
        tooLong[3]++;

        Assert.Equal(ValueFormat.MaxItems, Read<Order>(longest).Lines.Length);
        Assert.Throws<ArgumentOutOfRangeException>(() => WithLines(ValueFormat.MaxItems + 1));
        var refusal = Assert.Throws<MalformedMessageException>(() => Read<Order>(tooLong));
        Assert.Contains($"the limit is {ValueFormat.MaxItems}", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Value_that_a_reader_would_refuse_is_not_written()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => Serializer.ToBinary(new LeaderVerified(1, -1)));
        Assert.Throws<ArgumentException>(() => Serializer.ToBinary(new InvalidRequest(null!)));
    }

    [Theory]
    [InlineData(typeof(Unnumbered), "Unnumbered.Note would be lost")]
    [InlineData(typeof(NumberedTwice), "are both field 0")]
    [InlineData(typeof(WithAnyObject), "System.Object")]
    [InlineData(typeof(WithBaseType), "RaftFailure")]
    public void Record_that_cannot_be_sent_faithfully_has_no_format(Type type, string reason)
    {
        var refusal = Assert.Throws<NotSupportedException>(() => new RecordFormat(type));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Failure_cannot_claim_an_outcome_that_its_type_excludes()
    {
        byte[] bytes = [ReplyFormat.Version, .. MessagePackSerializer.ConvertFromJson("""[7, 2, 0, false, 0, 0]""")];

        Assert.Equal(RaftOutcome.Unknown, Assert.IsType<LeadershipLost>(Serializer.Read(bytes, "f.ll")).Outcome);
    }

    [Fact]
    public void Received_bytes_are_a_slice_of_the_received_array()
    {
        var bytes = Serializer.ToBinary(new ExportChunk(1, 1, new byte[] { 1, 2, 3 }, 0, true));

        var chunk = Assert.IsType<ExportChunk>(Serializer.Read(bytes, "r.e"));

        Assert.True(MemoryMarshal.TryGetArray(chunk.Bytes, out var segment));
        Assert.Same(bytes, segment.Array);
    }

    private static byte[] Write(object record)
    {
        var buffer = new ArrayBufferWriter<byte>();
        var writer = new MessagePackWriter(buffer);
        new RecordFormat(record.GetType()).Write(ref writer, record);
        writer.Flush();
        return buffer.WrittenSpan.ToArray();
    }

    private static T Read<T>(byte[] bytes)
    {
        var reader = new WireReader(bytes);
        var record = new RecordFormat(typeof(T)).Read(ref reader, header: null);
        reader.End();
        return (T)record;
    }

    internal sealed record Line(long Count);

    internal sealed record Order(ImmutableArray<Line> Lines, RaftOutcome Outcome);

    internal sealed record LaterLine(long Count)
    {
        [Key(1)] public ImmutableArray<string> Notes { get; init; } = ["none"];

        [Key(3), Signed] public long Change { get; init; } = -1;
    }

    internal sealed record LaterOrder(ImmutableArray<LaterLine> Lines, RaftOutcome Outcome)
    {
        [Key(2)] public TimeSpan? Wait { get; init; }

        [Key(3)] public int Priority { get; init; } = 5;
    }

    internal sealed record Unnumbered(long Count)
    {
        public string? Note { get; init; }
    }

    internal sealed record NumberedTwice(long Count)
    {
        [Key(0)] public string? Note { get; init; }
    }

    internal sealed record WithAnyObject(object Value);

    internal sealed record WithBaseType(RaftFailure Failure);
}
