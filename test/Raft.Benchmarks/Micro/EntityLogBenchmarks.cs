using System.Diagnostics.CodeAnalysis;
using BenchmarkDotNet.Attributes;
using Raft.Benchmarks.Entities;
using Raft.Persistence;
using Raft.Persistence.Messages;

namespace Raft.Benchmarks.Micro;

/// <summary>
/// Benchmarks the work that each server does for a 256 B entity event, using a SQLite file in the temporary directory.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "BenchmarkDotNet calls Close.")]
public class EntityLogBenchmarks
{
    private const int Entities = 1000;
    private const int Rounds = 5;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("raft-micro-");
    private readonly EntityLog _log = new(new ChangeFeed(1 << 20));
    private readonly (string Name, string Writer)[] _entities =
        [.. Enumerable.Range(0, Entities).Select(static number => ($"entity-{number}", Guid.NewGuid().ToString()))];

    private long _index;
    private long _number;

    [GlobalSetup]
    public void Open() => _log.Open(_directory.FullName);

    /// <summary>Encodes and applies commands of 100 writes each, and commits as often as a busy server does.</summary>
    [Benchmark(OperationsPerInvoke = Entities * Rounds)]
    public void Append()
    {
        for (var round = 0; round < Rounds; round++)
        {
            var after = _number++;
            var data = new EventData(_number, DateTime.UtcNow.Ticks, 4, string.Empty, string.Empty, BenchmarkEntity.Payload, []);
            foreach (var batch in _entities.Chunk(100))
            {
                var append = new AppendEvents(
                    [.. batch.Select(entity => new EntityWrite(entity.Name, entity.Writer, after, [data]))]);
                _log.Apply(new Command(++_index, 1, EntityCodec.Encode(append), null, default, 0));
            }
        }

        _log.Commit(new byte[64]);
    }

    [GlobalCleanup]
    public void Close()
    {
        _log.Dispose();
        _directory.Delete(recursive: true);
    }
}
