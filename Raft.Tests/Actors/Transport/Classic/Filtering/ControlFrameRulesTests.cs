using Raft.Actors.Transport.Classic.Filtering;
using static Raft.Fuzz.Inputs.AkkaFrame;

namespace Raft.Tests.Actors.Transport.Classic.Filtering;

public sealed class ControlFrameRulesTests
{
    private static readonly byte[] Address = [.. Field(1, "raft"), .. Field(2, "n1"), .. Varint(3, 4053), .. Field(4, "tcp")];

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void Heartbeat_and_disassociate_frames_are_well_formed_without_a_body(int command) =>
        Assert.True(IsWellFormed(Varint(1, command)));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(6)]
    [InlineData(-1)]
    public void Unknown_command_or_handshake_without_an_address_is_malformed(int command)
    {
        Assert.False(IsWellFormed(Varint(1, command)));
        Assert.False(IsWellFormed([]));
    }

    [Fact]
    public void Handshake_must_carry_one_complete_sender_address()
    {
        Assert.True(ControlFrameRules.TryRead(Handshake([.. Field(1, Address), .. Fixed64(2, 7)]), out var parts));
        Assert.Equal(4053, parts.Port);
        Assert.True(parts.Host.SequenceEqual("n1"u8));
        Assert.True(IsWellFormed(Handshake([.. Field(1, Address), .. Fixed64(2, 7)])));
        Assert.False(IsWellFormed(Handshake(Fixed64(2, 7))));
        Assert.False(IsWellFormed(Handshake(Field(1, [.. Field(1, "raft"), .. Varint(3, 4053), .. Field(4, "tcp")]))));
        Assert.False(IsWellFormed(Handshake(Field(1, [.. Address, .. Field(2, "n2")]))));
    }

    [Theory]
    [InlineData("raft", "n1", 0)]
    [InlineData("raft", "n1", 65536)]
    [InlineData("raft", "n1", -1)]
    [InlineData("raft", "", 4053)]
    [InlineData("raft", "n\u001b[31m", 4053)]
    [InlineData("a line\n", "n1", 4053)]
    public void Handshake_with_an_invalid_address_is_malformed(string system, string host, int port) => Assert.False(IsWellFormed(
        Handshake(Field(1, [.. Field(1, system), .. Field(2, host), .. Varint(3, port), .. Field(4, "tcp")]))));

    private static bool IsWellFormed(byte[] controlFrame) => ControlFrameRules.TryRead(controlFrame, out _);

    private static byte[] Handshake(byte[] handshake) => [.. Varint(1, 1), .. Field(2, handshake)];
}
