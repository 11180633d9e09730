using Raft.Actors.Protocol.Serialization;

namespace Raft.Tests.Serialization;

/// <summary>Tests that corruption of a journal event is detected, even if the corrupt bytes would parse.</summary>
public sealed class JournalChecksumTests
{
    public static TheoryData<string> Events =>
        [.. Samples.All.Where(static sample => sample.Message is IJournalEvent).Select(static sample => sample.Name)];

    [Fact]
    public void Checksum_matches_the_CRC_32C_test_vector() => Assert.Equal(0xE3069283u, Crc32C.Of("123456789"u8));

    [Theory]
    [MemberData(nameof(Events))]
    public void Every_flipped_bit_in_a_journal_event_is_detected(string name)
    {
        var serializer = new RaftMessageSerializer(null!, Samples.Codec);
        var message = Samples.All.Single(sample => sample.Name == name).Message;
        var bytes = serializer.ToBinary(message);
        for (var bit = 0; bit < 8 * bytes.Length; bit++)
        {
            var changed = (byte[])bytes.Clone();
            changed[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.Throws<MalformedMessageException>(() => serializer.FromBinary(changed, serializer.Manifest(message)));
        }
    }
}
