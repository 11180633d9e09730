using System.Runtime.InteropServices;
using System.Text;
using Raft.Simulation.Product;
using Raft.Tables.Rows;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Tables.Rows;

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
        var views = new List<(IStoreView View, SortedSet<int> Expected)>();
        for (var round = 0; round < 12; round++)
        {
            var writes = new RowTree();
            for (var i = 0; i < 1500; i++)
            {
                var key = random.Next(3000);
                var isPut = random.Next(20) < (round < 5 ? 16 : 1);
                writes.Put(isPut ? RowOf(key) : StoredRow.TombstoneOf(KeyOf(key)));
                _ = isPut ? model.Add(key) : model.Remove(key);
            }

            AssertReads(model, new RowOverlay(writes, store), random);
            foreach (var write in writes.Scan())
            {
                _ = write.IsTombstone ? store.Delete(write.KeySpan) : store.Put(write);
            }

            AssertReads(model, store, random);
            Assert.Equal(model.Count * RowOf(0).MemoryBytes, store.Bytes);
            views.Add((store.TakeView(), [.. model]));
        }

        Assert.All(views, static one => Assert.Equal(one.Expected, one.View.Read().Select(NumberOf)));
        Assert.All(views, one => AssertReads(one.Expected, one.View, random));
    }

    /// <summary>The tree gets three levels and loses them again, while rows move between cells and arrays of their own.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", LongTest.Category)]
    public async Task Views_and_returned_rows_stay_as_they_were_while_the_store_grows_and_empties(int seed)
    {
        var random = new Random(seed);
        var store = new MemoryRowStore();
        var model = new Dictionary<string, StoredRow>();
        var returned = new List<(StoredRow Expected, StoredRow Actual)>();
        string[] prefixes = ["\u0005", "\u0007a", "\u0007a\0", "\u0007a table with a long name", "\u0008"];
        foreach (var putsInTen in (int[])[10, 9, 5, 0, 8, 0, 0])
        {
            using var view = store.TakeView();
            var expected = model.OrderBy(static one => one.Key, StringComparer.Ordinal).Select(static one => one.Value).ToList();
            var reading = Task.Run(() => view.Read().ToList());
            var keys = Enumerable.Range(0, 20_000).Select(_ => $"{prefixes[random.Next(5)]}{random.Next(6000)}");
            foreach (var name in putsInTen == 0 ? [.. model.Keys] : keys)
            {
                var key = Encoding.ASCII.GetBytes(name);
                var oldBytes = model.Remove(name, out var old) ? old.MemoryBytes : 0;
                returned.Add((old, store.Seek(key, SeekMode.At).GetValueOrDefault()));
                if (random.Next(10) < putsInTen)
                {
                    model[name] = StoredRow.Of(key, random.GetItems("xyz"u8, random.Next(50) == 0 ? 2020 : random.Next(40)));
                }

                Assert.Equal(oldBytes, model.TryGetValue(name, out var row) ? store.Put(row) : store.Delete(key));
            }

            Assert.Equal(expected, await reading, AreEqual);
            Assert.Equal(expected, view.Read(), AreEqual);
            Assert.Equal(model.Values.Sum(static row => row.MemoryBytes), store.Bytes);
        }

        Assert.DoesNotContain(returned, static pair => !AreEqual(pair.Expected, pair.Actual));

        static bool AreEqual(StoredRow one, StoredRow other) => one.Bytes.Span.SequenceEqual(other.Bytes.Span);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Searches_in_a_view_match_a_sorted_set_while_newer_rows_come_and_go(int seed)
    {
        var random = new Random(seed);
        var store = new MemoryRowStore();
        SortedSet<int> model = [.. Enumerable.Range(0, 20).Select(_ => random.Next(1000))];
        model.Select(RowOf).ToList().ForEach(store.Append);
        using var view = store.TakeView();
        for (var i = 0; i < 20_000; i++)
        {
            var changed = random.Next(1000);
            _ = random.Next(10) < (i / 2000 % 2 == 0 ? 9 : 1) ? store.Put(RowOf(changed)) : store.Delete(KeyOf(changed));

            var key = random.Next(1000);
            var mode = (SeekMode)random.Next(4);
            var expected = mode switch
            {
                SeekMode.At => model.Where(number => number == key),
                SeekMode.AtOrAfter => model.Where(number => number >= key),
                SeekMode.After => model.Where(number => number > key),
                _ => model.Reverse().Where(number => number < key),
            };
            Assert.Equal(expected.DefaultIfEmpty(-1).First(), view.Seek(KeyOf(key), mode) is { } row ? NumberOf(row) : -1);
        }
    }

    /// <summary>
    /// A scan of a local index searches once for each row, while the backfill adds as many. A damaged key shows each visit.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void View_crosses_newer_rows_only_once(bool isDescending)
    {
        var store = new MemoryRowStore();
        store.Put(RowOf(0));
        store.Put(RowOf(1000));
        using var view = store.TakeView();
        Enumerable.Range(1, 999).Select(RowOf).ToList().ForEach(row => store.Put(row));
        var (mode, end) = isDescending ? (SeekMode.Before, 0) : (SeekMode.After, 1000);
        Assert.Equal(end, NumberOf(view.Seek(KeyOf(1000 - end), mode)!.Value));

        MemoryMarshal.AsMemory(StoreMemory.RowsOf(store)[500].Key).Span[^1] ^= 1;

        Assert.Throws<StateDamagedException>(() => store.Seek(KeyOf(500), SeekMode.At));
        Assert.All(
            Enumerable.Range(isDescending ? 700 : 0, 300),
            key => Assert.Equal(end, NumberOf(view.Seek(KeyOf(key), mode)!.Value)));
    }

    [Fact]
    public void Disposed_view_throws_instead_of_showing_later_changes()
    {
        var view = StoreOf(500).TakeView();

        Assert.Throws<ObjectDisposedException>(() =>
        {
            foreach (var _ in view.Read())
            {
                view.Dispose();
            }
        });
    }

    [Fact]
    public void Overwriting_rows_leaves_no_garbage_once_views_are_closed()
    {
        var store = StoreOf(5000);
        var rows = Enumerable.Range(0, 5000).Select(RowOf).ToList();
        var cells = StoreMemory.RowsOf(store);
        store.TakeView().Dispose();

        var before = GC.GetAllocatedBytesForCurrentThread();
        rows.ForEach(row => store.Put(row));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, rows.Count);
        Assert.Equal(cells, StoreMemory.RowsOf(store), static (one, other) => one.IsSameInstance(other));
    }

    [Fact]
    public void Descending_keys_after_a_full_leaf_do_not_get_a_leaf_each()
    {
        var store = StoreOf(127);
        var rows = Enumerable.Range(1000, 5000).Reverse().Select(RowOf).ToList();

        var before = GC.GetAllocatedBytesForCurrentThread();
        rows.ForEach(row => store.Put(row));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, rows.Count * 240);
    }

    [Fact]
    public void Search_that_a_wrong_abbreviation_misleads_throws()
    {
        var store = StoreOf(126);
        var key = MemoryMarshal.AsMemory(StoreMemory.RowsOf(store)[40].Key);

        // The page splits, and abbreviates its keys anew.
        key.Span[^1] ^= 0x40;
        store.Append(RowOf(126));
        store.Append(RowOf(127));
        key.Span[^1] ^= 0x40;

        Assert.Throws<StateDamagedException>(() => store.Seek(KeyOf(40), SeekMode.At));
    }

    /// <summary>A damaged key could send a search the wrong way, so that an intact row seems to be absent.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(127)]
    [InlineData(255)]
    public void Damaged_row_never_causes_a_wrong_read(int victim)
    {
        var store = StoreOf(520);
        var bytes = MemoryMarshal.AsMemory(StoreMemory.RowsOf(store)[victim].Bytes);
        for (var position = 0; position < bytes.Length; position++)
        {
            bytes.Span[position] ^= 0x81;
            Assert.Throws<StateDamagedException>(() => store.Seek(KeyOf(victim), SeekMode.At));
            Assert.Throws<StateDamagedException>(() => new RowSnapshot(store.TakeView()).Blocks().Count());
            Assert.Throws<StateDamagedException>(() => KeyRange.All.Read(store.TakeView(), [7]).Count());
            Assert.Throws<StateDamagedException>(() => new KeyRange([], null, true).Read(store.TakeView(), [7]).Count());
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

        Assert.Equal(Enumerable.Range(0, 12_000), Load(blocks).TakeView().Read().Select(NumberOf));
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
