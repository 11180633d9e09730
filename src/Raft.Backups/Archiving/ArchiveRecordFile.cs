using System.Text.Json;
using Akka.Event;
using Raft.Actors.Storage.Files;

namespace Raft.Backups.Archiving;

/// <summary>
/// Keeps a server's <see cref="ArchiveRecord"/> across restarts, because an emptied store looks like a new one. The file is only
/// a hint: it is not synced, and a server that cannot read it starts without it.
/// </summary>
/// <param name="group">The group.</param>
/// <param name="directory">The server's directory. It is never created here, because its absence means lost files.</param>
internal sealed class ArchiveRecordFile(ArchivedGroup group, string directory)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly string _path = Path.Combine(directory, "archived");
    private byte[] _saved = [];
    private long? _savedAt;
    private bool _hasWarned;

    /// <summary>Returns the record; null if there is none for this store.</summary>
    public ArchiveRecord? Load()
    {
        try
        {
            _saved = File.Exists(_path) ? File.ReadAllBytes(_path) : [];
            return Parse(_saved) is { } content && content.Store == group.Store.Location ? content.Record : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or JsonException)
        {
            Warn(failure);
            return null;
        }
    }

    /// <summary>Writes a record that has changed, at most every few seconds unless it is the last.</summary>
    public void Save(ArchiveRecord? record, bool isLast)
    {
        if (record is null || (!isLast && _savedAt is { } savedAt && group.Time.GetElapsedTime(savedAt) < Interval))
        {
            return;
        }

        _savedAt = group.Time.GetTimestamp();
        var content = JsonSerializer.SerializeToUtf8Bytes(new Content(group.Store.Location, record));
        if (content.AsSpan().SequenceEqual(_saved) || !Directory.Exists(directory))
        {
            return;
        }

        try
        {
            var temporary = $"{_path}.new";
            LocalFileSystem.Instance.Delete(temporary);
            using (var file = PrivateFiles.CreateStandalone(temporary))
            {
                file.Write(content);
            }

            LocalFileSystem.Instance.Move(temporary, _path, overwrite: true);
            _saved = content;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Warn(failure);
        }
    }

    /// <summary>Returns a file's content; null if the file is empty or has an invalid value.</summary>
    /// <exception cref="JsonException">The file is malformed.</exception>
    internal static Content? Parse(byte[] bytes)
    {
        var content = bytes.Length > 0 ? JsonSerializer.Deserialize<Content>(bytes) : null;
        var isValid = content is { Record: { Timeline: not null, Periods.IsDefault: false, Damaged.IsDefault: false } }
            && content.Record.Periods.All(static range => range is { First: >= 0 } && range.First <= range.Last)
            && content.Record is { ExpiredBefore: >= 0, LossLogTime: >= 0 } && !content.Record.Damaged.Contains(null!)
            && !content.Record.Sizes.IsDefault && !content.Record.Missing.IsDefault
            && content.Record.Missing.All(static points => points is { Timeline: not null, Indexes: null or { First: >= 0 } })
            && content.Record.Sizes.All(static size => size is { Name: not null, LastIndex: >= 0, Segments: >= 0, Bytes: >= 0 });
        return isValid ? content : null;
    }

    private void Warn(Exception failure)
    {
        if (!_hasWarned)
        {
            _hasWarned = true;
            group.Log.Warning(
                "Failed to use {Path}, so the log archive may not notice what it loses while all servers are stopped: {Reason}",
                _path, failure.Message);
        }
    }

    internal sealed record Content(string Store, ArchiveRecord Record);
}
