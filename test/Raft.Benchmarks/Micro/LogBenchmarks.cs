using BenchmarkDotNet.Attributes;
using Raft.Actors.Storage.Log;
using Raft.Messages;

namespace Raft.Benchmarks.Micro;

/// <summary>Benchmarks the in-memory log: appends by the node, and slices that a replicator takes from a log view.</summary>
public class LogBenchmarks
{
    private const int RetainedEntries = 10_000;

    private readonly EncodedPayload _data = SampleEntries.Payload(256);
    private readonly RaftLog _log = new();

    // Nothing is evicted, so the reader needs no journal.
    private readonly LogReader _reader = new(null!, null!, null!);
    private LogView _view = null!;

    [Params(1, 64, 512)]
    public int Entries { get; set; }

    [GlobalSetup]
    public void SetUp() => _view = SampleEntries.View(2 * Entries, 256);

    /// <summary>Appends a batch, publishes one view, and periodically compacts old entries.</summary>
    [Benchmark]
    public long Append()
    {
        for (var i = 0; i < Entries; i++)
        {
            _log.Append(SampleEntries.Entry(_log.LastIndex + 1, _data));
        }

        if (_log.LastIndex - _log.BaseIndex > 2 * RetainedEntries)
        {
            _log.CompactTo(_log.LastIndex - RetainedEntries);
        }

        return _log.View.LastIndex;
    }

    [Benchmark]
    public int Slice() => _reader.Slice(_view, Entries / 2 + 1, Entries, long.MaxValue).Length;
}
