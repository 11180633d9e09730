using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Replica;

public sealed class PayloadDecoderTests
{
    private static readonly PayloadCodec Codec = new([]);
    private static readonly EncodedPayload Unreadable = new(PayloadFormat.Hyperion, new byte[] { 255, 1, 2, 3 });

    private readonly PayloadDecoder _decoder = new(Codec, maxResultBytes: 1000);

    [Fact]
    public void Byte_command_is_passed_through_unchanged()
    {
        var command = _decoder.DecodeCommand(LogBuilder.Entry(5, 2, "text"), version: 3);

        Assert.Equal((5, 2, 3), (command.Index, command.Term, command.Version));
        Assert.Equal("text"u8.ToArray(), command.Bytes.ToArray());
        Assert.Null(command.Value);
    }

    [Fact]
    public void Object_command_is_decoded()
    {
        var command = _decoder.DecodeCommand(LogBuilder.Entry(5, 2) with { Data = Codec.Encode("text") }, version: 0);

        Assert.Equal("text", command.Value);
        Assert.True(command.Bytes.IsEmpty);
    }

    [Fact]
    public void Undecodable_command_throws_PayloadException() =>
        Assert.Throws<PayloadException>(
            () => _decoder.DecodeCommand(LogBuilder.Entry(5, 2) with { Data = Unreadable }, version: 0));

    [Fact]
    public void Query_is_decoded_to_bytes_or_a_non_null_object()
    {
        Assert.Equal("text", _decoder.DecodeQuery(Codec.Encode("text")));
        Assert.Equal("text", _decoder.DecodeQuery("text"));
        Assert.Equal([1, 2], Assert.IsType<ReadOnlyMemory<byte>>(_decoder.DecodeQuery(new byte[] { 1, 2 })).ToArray());
        Assert.Throws<PayloadException>(() => _decoder.DecodeQuery(Unreadable));
        Assert.Throws<PayloadException>(() => _decoder.DecodeQuery(Codec.Encode(null)));
    }

    [Fact]
    public void Retained_result_is_decoded_and_a_fresh_result_is_unchanged()
    {
        var entry = LogBuilder.Entry(5, 2);
        var fresh = new Applied(5, 2, new object());

        Assert.Equal(new Applied(5, 2, "text"), _decoder.DecodeResponse(new Applied(5, 2, Codec.Encode("text")), entry));
        Assert.Same(fresh, _decoder.DecodeResponse(fresh, entry));
    }

    [Fact]
    public void Undecodable_retained_result_is_reported_as_ResultNotRetained()
    {
        var entry = LogBuilder.Entry(5, 2) with { Session = new CommandSession(4, 9, 8) };

        Assert.Equal(
            new ResultNotRetained(4, 9, RaftOutcome.Done), _decoder.DecodeResponse(new Applied(3, 2, Unreadable), entry));
    }
}
