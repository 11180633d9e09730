using CsCheck;
using Raft.Actors.Storage.Log;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Storage.Log;

/// <summary>Tests log compaction, truncation, reset and append against a plain list as the model.</summary>
[Collection(NonParallelTests.Name)]
public sealed class RaftLogCompactionTests
{
    private enum Kind
    {
        Append,
        Compact,
        Truncate,
        Reset,
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Log_matches_a_list_model_and_views_are_immutable_under_random_operations() => Gen.Select(
        Gen.Int[0, 9].Select(static number => number switch
        {
            < 5 => Kind.Append,
            < 8 => Kind.Compact,
            < 9 => Kind.Truncate,
            _ => Kind.Reset,
        }),
        Gen.Int[0, 1500]).Array[1, 25].TryEach(steps =>
    {
        var log = new RaftLog();
        var model = new List<LogEntry>();
        var (baseIndex, baseTerm, term) = (0L, 0L, 1L);
        var views = new List<(LogView View, LogEntry[] Entries)>();
        foreach (var (kind, amount) in steps)
        {
            switch (kind)
            {
                case Kind.Append:
                    term++;
                    for (var i = 0; i < amount; i++)
                    {
                        var entry = Entry(baseIndex + model.Count + 1, term);
                        log.Append(entry);
                        model.Add(entry);
                    }

                    break;
                case Kind.Compact when model.Count > 0:
                    var dropped = amount % (model.Count + 1);
                    log.CompactTo(baseIndex + dropped);
                    (baseIndex, baseTerm) = dropped > 0
                        ? (model[dropped - 1].Index, model[dropped - 1].Term)
                        : (baseIndex, baseTerm);
                    model.RemoveRange(0, dropped);
                    break;
                case Kind.Truncate when model.Count > 0:
                    var kept = amount % model.Count;
                    log.TruncateFrom(baseIndex + kept + 1);
                    model.RemoveRange(kept, model.Count - kept);
                    break;
                case Kind.Reset:
                    (baseIndex, baseTerm) = (baseIndex + model.Count + amount, term);
                    log.Reset(baseIndex, baseTerm);
                    model.Clear();
                    break;
            }

            Assert.Equal((baseIndex, baseTerm, baseIndex + model.Count), (log.BaseIndex, log.BaseTerm, log.LastIndex));
            Assert.Equal(model.Count > 0 ? model[^1].Term : baseTerm, log.LastTerm);
            Assert.Equal(baseTerm, log.TermAt(baseIndex));
            Assert.Null(log.TermAt(baseIndex - 1));
            views.Add((log.View, [.. model]));
        }

        foreach (var (view, entries) in views)
        {
            Assert.Equal(entries.Length, view.LastIndex - view.BaseIndex);
            for (var i = 0; i < entries.Length; i++)
            {
                Assert.Same(entries[i], view[view.FirstIndex + i]);
            }
        }
    }, inputs: 200);

    [Fact]
    public void Compaction_index_must_be_between_the_base_and_the_last_index()
    {
        var log = LogOf(1, 1, 2);
        log.CompactTo(2);
        Assert.Throws<ArgumentOutOfRangeException>(() => log.CompactTo(1));
        Assert.Throws<ArgumentOutOfRangeException>(() => log.CompactTo(4));
        log.CompactTo(2);
        log.CompactTo(3);
        Assert.Equal((3, 2, 3, 2), (log.BaseIndex, log.BaseTerm, log.LastIndex, log.LastTerm));
        log.Append(Entry(4, 2));
        Assert.Throws<ArgumentOutOfRangeException>(() => log.TruncateFrom(3));
        log.TruncateFrom(4);
        Assert.Equal(3, log.LastIndex);
    }

    /// <summary>Compacted entries are released in whole segments of 1024 entries.</summary>
    [Fact]
    public void Compacted_entries_can_be_garbage_collected()
    {
        var log = new RaftLog();
        var first = Fill(log);
        log.CompactTo(5000);
        GC.Collect();
        GC.WaitForPendingFinalizers();
        GC.Collect();
        Assert.False(first.IsAlive);
        GC.KeepAlive(log);
    }

    [System.Runtime.CompilerServices.MethodImpl(System.Runtime.CompilerServices.MethodImplOptions.NoInlining)]
    private static WeakReference Fill(RaftLog log)
    {
        for (var index = 1; index <= 6000; index++)
        {
            log.Append(Entry(index, 1));
        }

        return new WeakReference(log[1]);
    }

    [Fact]
    public void Byte_count_covers_only_retained_entries()
    {
        var log = new RaftLog();
        for (var index = 1; index <= 3000; index++)
        {
            log.Append(new LogEntry(
                index, 1, EntryKind.Command, new EncodedPayload(PayloadFormat.Bytes, new byte[index % 7]), default, 0));
        }

        log.TruncateFrom(2500);
        log.CompactTo(1100);
        Assert.Equal(Enumerable.Range(1101, 2499 - 1100).Sum(static index => (index % 7) + LogEntry.Overhead), log.Bytes);
        Assert.Equal(log.Bytes, log.SizeOf(1101, 2499));
        log.Reset(5000, 1);
        Assert.Equal(0, log.Bytes);
    }
}
