using Raft.Actors.Storage.Files;
using Raft.Settings;

namespace Raft.Actors.Storage.Segments;

/// <summary>A journal that is stored in segment files.</summary>
/// <param name="directory">The server's directory.</param>
/// <param name="persistenceId">The persistence id that owns the events.</param>
/// <param name="segmentSize">The size in bytes at which a new segment is started.</param>
internal sealed class SegmentFiles(string directory, string persistenceId, long segmentSize) : IJournalFiles
{
    private const int BytesPerWrite = 4 * 1024 * 1024;

    /// <inheritdoc />
    public string Location => directory;

    /// <inheritdoc />
    public string SetUp(string pluginId, bool sharesThreads) => $$"""
        class = "{{PluginHocon.NameOf(typeof(SegmentJournal))}}"
        {{(sharesThreads ? PluginHocon.SharedThreads("journal") : PluginHocon.DedicatedThread(pluginId))}}
        directory = {{HoconText.Quote(directory)}}
        persistence-id = "{{persistenceId}}"
        segment-size = {{segmentSize}}B
        """;

    /// <summary>Always returns null: segments are fully verified whenever they are opened.</summary>
    public string? FindDamage() => null;

    /// <inheritdoc />
    public void PrepareForWriting()
    {
    }

    /// <inheritdoc />
    public long LastSequenceNr()
    {
        using var log = Open();
        return log.LastSequenceNr;
    }

    /// <inheritdoc />
    public IEnumerable<JournalRow> Read()
    {
        using var log = Open();
        foreach (var (sequenceNr, body) in log.Read(1, long.MaxValue))
        {
            yield return EventCodec.ReadRow(sequenceNr, body);
        }
    }

    /// <inheritdoc />
    public void Write(long deletedTo, IEnumerable<JournalRow> rows)
    {
        using var log = SegmentedLog.Create(directory, persistenceId, segmentSize, deletedTo);
        var bodies = new List<EventBody>();
        var bytes = 0L;
        foreach (var row in rows)
        {
            bodies.Add(EventCodec.WriteRow(row));
            bytes += row.Bytes.Length;
            if (bytes >= Math.Min(BytesPerWrite, segmentSize))
            {
                Append();
            }
        }

        Append();

        void Append()
        {
            if (bodies.Count > 0)
            {
                log.Append(log.LastSequenceNr + 1, bodies);
                bodies.Clear();
                bytes = 0;
            }
        }
    }

    public void Dispose()
    {
    }

    private SegmentedLog Open() =>
        SegmentedLog.OpenReadOnly(directory, persistenceId, ConfirmedMark.Read(directory, persistenceId));
}
