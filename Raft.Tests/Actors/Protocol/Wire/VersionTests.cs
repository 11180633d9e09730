using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;

namespace Raft.Tests.Actors.Protocol.Wire;

public sealed class VersionTests
{
    private static readonly RaftMessageSerializer Serializer = new(null!, Samples.Codec);

    private static readonly PeerHeader Header = new(ProtocolVersion.Current, "g", new ServerId("a"), new ServerId("b"), 7);

    [Fact]
    public void Peer_message_of_an_unknown_version_keeps_only_its_header()
    {
        var bytes = Serializer.ToBinary(new Heartbeat(Header, 1));
        bytes[0] = 99;
        byte[] later = [.. bytes[..^1], 0xFF, 0xFF];
        var message = Assert.IsType<UnknownVersionMessage>(Serializer.Read(later, "p.hb"));
        Assert.Equal(new UnknownVersionMessage(Header with { Version = 99 }, "p.hb"), message);
    }

    [Fact]
    public void Peer_message_of_an_earlier_version_keeps_only_its_header() => Assert.Equal(
        new UnknownVersionMessage(Header with { Version = 1 }, "p.hb"),
        Serializer.Read(Convert.FromHexString("010167016101620701"), "p.hb"));

    [Fact]
    public void Peer_message_with_an_unknown_manifest_keeps_only_its_header()
    {
        var bytes = Serializer.ToBinary(new Heartbeat(Header, 1));
        Assert.Equal(new UnknownVersionMessage(Header, "p.later"), Serializer.Read(bytes, "p.later"));
    }

    [Fact]
    public void Peer_message_is_serialized_only_in_the_current_version() =>
        Assert.Throws<ArgumentException>(() => Serializer.ToBinary(new Heartbeat(Header with { Version = 1 }, 1)));

    [Theory]
    [InlineData("j.h", 10)]
    [InlineData("j.e", 200)]
    public void Journal_event_of_a_later_version_is_rejected_with_both_format_numbers(string manifest, byte version)
    {
        var failure = Assert.Throws<MalformedMessageException>(() => Serializer.Read(new byte[] { version, 1, 1 }, manifest));
        Assert.Contains("written by a later version of RaftAkka", failure.Message, StringComparison.Ordinal);
        Assert.Contains($"format {version}", failure.Message, StringComparison.Ordinal);
        Assert.Contains($"reads format {StoredFormats.JournalEvent.Written}", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void SnapshotCompleted_event_of_an_earlier_version_is_rejected_with_migration_advice()
    {
        var failure = Assert.Throws<MalformedMessageException>(() => Serializer.Read(new byte[] { 1, 1, 1 }, "j.sc"));
        Assert.Contains("written by an earlier version", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Journal_event_with_trailing_bytes_is_rejected()
    {
        byte[] bytes = [.. Serializer.ToBinary(new HardStateChanged(1, new ServerId("a"))), 0];
        Assert.Throws<MalformedMessageException>(() => Serializer.Read(bytes, "j.h"));
    }

    [Fact]
    public void Configuration_of_a_later_version_is_rejected()
    {
        var bytes = ConfigurationCodec.Encode(Configuration.Empty).Bytes.ToArray();
        bytes[0] = (byte)(StoredFormats.Configuration.Newest + 1);
        var failure = Assert.Throws<MalformedMessageException>(
            () => ConfigurationCodec.Decode(new EncodedPayload(PayloadFormat.Bytes, bytes)));
        Assert.Contains("later version", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("q.a", false, false)]
    [InlineData("q.a", true, true)]
    [InlineData("q.u", false, true)]
    [InlineData("q.u", true, true)]
    public void Command_is_restricted_by_its_manifest_or_its_field_and_otherwise_unchanged(
        string manifest, bool hasField, bool isRestricted)
    {
        var sent = new Apply(new byte[] { 1 }) { MinimumVersion = 3, IdempotencyKey = "key", IsRestricted = hasField };

        var received = Assert.IsType<Apply>(Serializer.Read(Serializer.ToBinary(sent), manifest));

        Assert.Equal(isRestricted, received.IsRestricted);
        Assert.Equal("q.a", Serializer.Manifest(received));
        Assert.Equal(Serializer.ToBinary(sent with { IsRestricted = isRestricted }), Serializer.ToBinary(received));
    }

    [Theory]
    [InlineData("q.a", "01")]
    [InlineData("q.u", "01")]
    [InlineData("q.b", "")]
    [InlineData("q.later", "01")]
    public void Request_of_an_unknown_version_deserializes_to_UnreadableRequest(string manifest, string hex) =>
        Assert.IsType<UnreadableRequest>(Serializer.Read(Convert.FromHexString(hex), manifest));

    [Fact]
    public void Serializing_an_invalid_event_throws()
    {
        var entry = new LogEntry(1, 1, EntryKind.Noop, EncodedPayload.None, default, 0);
        Assert.Throws<ArgumentException>(() => Serializer.ToBinary(new EntriesAppended([])));
        Assert.Throws<ArgumentException>(() => Serializer.ToBinary(new EntriesAppended([entry, entry])));
        Assert.Throws<ArgumentOutOfRangeException>(() => Serializer.ToBinary(new HardStateChanged(-1, default)));
        Assert.Throws<ArgumentException>(() => Serializer.ToBinary(new UnreadableRequest("x")));
    }
}
