using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;

namespace Raft.Tests.Actors.Protocol.Stored;

/// <summary>Tests that corruption of a journal event is detected, even if the corrupt bytes would parse.</summary>
public sealed class JournalChecksumTests
{
    public static TheoryData<string> Events =>
        [.. Samples.All.Where(static sample => sample.Message is IJournalEvent).Select(static sample => sample.Name)];

    [Fact]
    public void Checksum_matches_the_CRC_32C_test_vector() => Assert.Equal(0xE3069283u, Crc32C.Of("123456789"u8));

    [Theory]
    [InlineData(12_287)]
    [InlineData(12_288)]
    [InlineData(40_001)]
    public void Checksum_of_a_long_input_equals_that_of_its_bytes_one_by_one(int length)
    {
        var bytes = new byte[length];
        new Random(length).NextBytes(bytes);

        Assert.Equal(bytes.Aggregate(5u, static (sum, one) => Crc32C.Continue(sum, [one])), Crc32C.Continue(5, bytes));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(11)]
    public void Checksums_of_sectors_equal_those_of_each_sector_alone(int sectors)
    {
        var (bytes, checksums) = (new byte[sectors * Crc32C.SectorBytes], new uint[sectors]);
        new Random(sectors).NextBytes(bytes);

        Crc32C.OfSectors(bytes, checksums);

        Assert.Equal(bytes.Chunk(Crc32C.SectorBytes).Select(static sector => Crc32C.Of(sector)), checksums);
    }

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
