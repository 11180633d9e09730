using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>A journal that is stored in segment files.</summary>
/// <param name="directory">The server's directory.</param>
/// <param name="persistenceId">The persistence id that owns the events.</param>
/// <param name="segmentSize">The size in bytes at which a new segment is started.</param>
internal sealed class SegmentFiles(string directory, string persistenceId, long segmentSize) : IJournalFiles
{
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
    public IEnumerable<JournalRow> Read()
    {
        using var log = Open();
        foreach (var (sequenceNr, body) in log.Read(1, long.MaxValue))
        {
            yield return EventCodec.ReadRow(sequenceNr, body);
        }
    }

    public void Dispose()
    {
    }

    private SegmentedLog Open()
    {
        var confirmed = ConfirmedMark.Read(LocalFileSystem.Instance, directory, persistenceId);
        return SegmentedLog.OpenReadOnly(LocalFileSystem.Instance, directory, persistenceId, confirmed);
    }
}
