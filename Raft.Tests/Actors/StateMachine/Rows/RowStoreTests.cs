using System.Runtime.InteropServices;
using Raft.Actors.StateMachine.Rows;

namespace Raft.Tests.Actors.StateMachine.Rows;

public sealed class RowStoreTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Store_overlay_and_views_match_a_sorted_set(int seed)
    {
        var random = new Random(seed);
        var store = new MemoryRowStore();
        var model = new SortedSet<int>();
        var views = new List<(IEnumerable<StoredRow> View, int[] Expected)>();
        for (var round = 0; round < 12; round++)
        {
            var writes = new MemoryRowStore();
            for (var i = 0; i < 1500; i++)
            {
                var key = random.Next(3000);
                var isPut = random.Next(20) < (round < 5 ? 16 : 1);
                writes.Put(isPut ? RowOf(key) : StoredRow.TombstoneOf(KeyOf(key)));
                _ = isPut ? model.Add(key) : model.Remove(key);
            }

            AssertReads(model, new RowOverlay(writes, store), random);
            foreach (var write in writes.TakeView())
            {
                _ = write.IsTombstone ? store.Delete(write.KeySpan) : store.Put(write);
            }

            AssertReads(model, store, random);
            Assert.Equal(model.Count * RowOf(0).MemoryBytes, store.Bytes);
            views.Add((store.TakeView(), [.. model]));
        }

        Assert.All(views, static one => Assert.Equal(one.Expected, one.View.Select(NumberOf)));
    }

    /// <summary>A damaged key could send a search the wrong way, so that an intact row seems to be absent.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(127)]
    [InlineData(255)]
    public void Damaged_row_never_causes_a_wrong_read(int victim)
    {
        var store = StoreOf(520);
        var bytes = MemoryMarshal.AsMemory(store.Seek(KeyOf(victim), SeekMode.At)!.Value.Bytes);
        for (var position = 0; position < bytes.Length; position++)
        {
            bytes.Span[position] ^= 0x81;
            Assert.Throws<StateDamagedException>(() => store.Seek(KeyOf(victim), SeekMode.At));
            Assert.Throws<StateDamagedException>(() => new RowSnapshot(store.TakeView()).Blocks().Count());
            for (var key = 0; key < 520; key += 13)
            {
                var failure = Record.Exception(() => Assert.Equal(key, NumberOf(store.Seek(KeyOf(key), SeekMode.At)!.Value)));
                Assert.True(failure is null or StateDamagedException, failure?.Message);
            }

            bytes.Span[position] ^= 0x81;
        }
    }

    [Fact]
    public void Snapshot_loads_only_if_it_is_whole_and_in_order()
    {
        byte[][] blocks = [.. new RowSnapshot(StoreOf(12_000).TakeView()).Blocks().Select(static block => block.ToArray())];

        Assert.Equal(Enumerable.Range(0, 12_000), Load(blocks).TakeView().Select(NumberOf));
        Assert.Throws<InvalidDataException>(() => Load(blocks[..^1]));
        Assert.Throws<InvalidDataException>(() => Load([blocks[0], blocks[2], blocks[1], .. blocks[3..]]));
        Assert.Throws<InvalidDataException>(() => Load([.. blocks, blocks[^1]]));
        Assert.Contains("another release", Assert.Throws<InvalidDataException>(() => Load(["{}"u8.ToArray()])).Message);
    }

    private static IRowStore Load(byte[][] blocks)
    {
        IRowStore? loaded = null;
        using var reader = new RowSnapshot.Reader(static _ => { }, store => loaded = store);
        Array.ForEach(blocks, block => reader.Add(block));
        reader.Complete();
        return loaded!;
    }

    private static void AssertReads(SortedSet<int> model, IRowReader rows, Random random)
    {
        Assert.Equal(model, KeyRange.All.Read(rows, [7]).Select(NumberOf));
        for (var i = 0; i < 50; i++)
        {
            var key = random.Next(3000);
            var range = new KeyRange(KeyOf(key)[1..], KeyOf(key + 40)[1..], IsDescending: true);
            Assert.Equal(model.Contains(key), rows.Seek(KeyOf(key), SeekMode.At) is not null);
            Assert.Equal(model.GetViewBetween(key, key + 39).Reverse(), range.Read(rows, [7]).Select(NumberOf));
        }
    }

    private static MemoryRowStore StoreOf(int count)
    {
        var store = new MemoryRowStore();
        Enumerable.Range(0, count).Select(RowOf).ToList().ForEach(store.Append);
        return store;
    }

    private static byte[] KeyOf(int number) => [7, (byte)(number >> 8), (byte)number];

    private static StoredRow RowOf(int number) => StoredRow.Of(KeyOf(number), BitConverter.GetBytes(number));

    private static int NumberOf(StoredRow row) => BitConverter.ToInt32(row.Value.Span);
}
