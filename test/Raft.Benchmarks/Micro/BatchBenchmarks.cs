using System.Collections.Immutable;
using BenchmarkDotNet.Attributes;
using Raft.Actors.Protocol;
using Raft.Actors.Storage.Log;

namespace Raft.Benchmarks.Micro;

/// <summary>
/// Benchmarks group commit batching: queuing entries, starting one write for all of them, and completing it.
/// </summary>
public class BatchBenchmarks
{
    private JournalQueue _queue = null!;
    private ImmutableArray<LogEntry> _entries;

    [Params(1, 64, 512)]
    public int Entries { get; set; }

    [GlobalSetup]
    public void SetUp()
    {
        var settings = new JournalSettings();
        _queue = new JournalQueue(settings.MaxEntriesPerEvent, settings.MaxBytesPerEvent);
        _entries = SampleEntries.Of(Entries, 256);
    }

    [Benchmark]
    public int GatherBeginComplete()
    {
        foreach (var entry in _entries)
        {
            _queue.Add(entry);
        }

        _queue.TryBeginWrite(TimeSpan.Zero, out var events);
        _queue.Complete();
        return events.Length;
    }
}
