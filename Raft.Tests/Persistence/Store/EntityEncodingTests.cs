using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Persistence.Store.Replica;

namespace Raft.Tests.Persistence.Store;

/// <summary>
/// Tests the binary encoding of entity commands and queries. Encoded commands persist in logs, so add golden bytes here but
/// never change those of a tagged version.
/// </summary>
public sealed class EntityEncodingTests
{
    private const string IdBytes = "10 01000000000000000000000000000000";
    private const string EventBytes = "01 0E 05 0173 0161 0100 01 0174";
    private const string SaveBytes = $"0161 {IdBytes} 00 05 0C 0E 016D 01 00 0109 00";

    private static readonly Guid Id = new(1, 0, 0, new byte[8]);
    private static readonly SaveSnapshotPart Save = new("a", Id, 0, new SnapshotHeader(5, 6, 7, "m", 1), 0, new byte[] { 9 });
    private static readonly StoredEvent Stored = new(4, "a", "w", Event(1));

    private static readonly (EntityCommand Command, string Bytes)[] Commands =
    [
        (Append("a", 0, 1), $"0201 01 0161 0177 00 01 {EventBytes} 00"),
        (new DeleteEvents("a", 300) { Epoch = 5 }, "0202 0161 D804 05"),
        (Save, $"0203 {SaveBytes}"),
        (new DeleteSnapshotRange("a", Id, 0, new SnapshotRange(1, 2, 3, 4)), $"0204 0161 {IdBytes} 00 02040608 00"),
        (new ImportEvents("a", 0, [Stored], 2), $"0205 0161 00 01 04 0161 0177 {EventBytes} 02"),
        (new ImportSnapshotPart(Save), $"0206 {SaveBytes}"),
        (new StartImport(1), "0207 01"),
    ];

    [Fact]
    public void Commands_keep_their_serialized_format() => Assert.All(Commands, static golden =>
    {
        var bytes = Convert.FromHexString(string.Concat(golden.Bytes.Split(' ')));
        Assert.Equal(bytes, EntityCodec.Encode(golden.Command));
        Assert.Equal(bytes, EntityCodec.Encode(EntityCodec.DecodeCommand(bytes)));
    });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Corrupt_command_returns_a_result_and_changes_nothing_if_rejected()
    {
        using var replica = new Replica();
        foreach (var (command, _) in Commands)
        {
            var intact = EntityCodec.Encode(command);
            var before = replica.Store.Totals;
            foreach (var bytes in Damaged(intact))
            {
                var isRefused = replica.Apply(bytes) is NotAccepted
                    or EventsAppended { Results: [{ Status: EntityWriteStatus.Invalid }] };
                Assert.True(isRefused ? replica.Store.Totals == before : bytes.Length >= intact.Length && bytes[0] == 2);

                // A corrupt command must not break later commands either.
                replica.Apply(intact);
                replica.Apply(Append("z", 0, 2));
                Assert.InRange(replica.Store.Totals.LastPosition, 0, long.MaxValue / 2);
                replica.Store.Rollback();
            }
        }
    }

    [Fact]
    public void Corrupt_query_returns_a_result_instead_of_throwing()
    {
        using var replica = new Replica();
        replica.Apply(Append("a", 0, 3));
        replica.Apply(Save);
        EntityQuery[] queries =
        [
            new ReadEntity("a"), new ReadHistory("a", 1, 3, 3, 99), new FindSnapshot("a", SnapshotRange.All),
            new ReadSnapshotPart("a", 5, 2, 0), new ReadEvents("t", 0, 3, 99), new FindStart("t", 1, 3), new ReadEntities(0, 9),
            new ReadStatistics(), new ReadVersioned(new ReadEvents("t", 0, 3, 99)),
        ];

        Assert.All(
            queries.Select(EntityCodec.Encode).SelectMany(Damaged).Append<object>("no bytes"),
            query => EntityCodec.DecodeResult((byte[])replica.Log.Query(query)!));
    }

    [Fact]
    public void Invalid_write_does_not_affect_the_other_writes_in_its_command()
    {
        using var replica = new Replica();
        var good = Append("a", 0, 1).Writes[0];

        var response = (EventsAppended)replica.Apply(new AppendEvents(
        [
            good with { Events = [] }, good with { Events = [Event(2), Event(2)] }, good with { Entity = string.Empty },
            good with { Entity = new string('x', 1025) }, good with { Events = [Event(1, EntityLimits.MaxItemBytes)] }, good,
        ]));

        Assert.Equal(
            [.. Enumerable.Repeat(EntityWriteStatus.Invalid, 5), EntityWriteStatus.Stored],
            response.Results.Select(result => result.Status));
    }

    /// <summary>
    /// Returns the bytes truncated at each position, and with each byte replaced by small and by maximal numbers.
    /// </summary>
    private static IEnumerable<byte[]> Damaged(byte[] bytes)
    {
        string[] numbers = ["00", "01", "02", "7F", "FF", "FFFFFFFF07", "FFFFFFFFFFFFFFFF7F", "FEFFFFFFFFFFFFFFFF01"];
        return Enumerable.Range(0, bytes.Length).SelectMany(position => numbers
            .Select(number => (byte[])[.. bytes[..position], .. Convert.FromHexString(number), .. bytes[(position + 1)..]])
            .Append(bytes[..position]));
    }
}
