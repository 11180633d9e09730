using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// An empty file whose name states the format of a server's directory. Every record has a version too, but opening a journal to
/// read one already changes its files.
/// </summary>
internal static class FormatMarker
{
    public static readonly string FileName = $"format-{StoredFormats.Directory.Written}";

    /// <summary>Verifies that a directory has this version's format or no journal, without changing anything.</summary>
    /// <exception cref="RaftConfigurationException">The directory has another format.</exception>
    public static void Require(string directory)
    {
        if (JournalDirectory.Detect(directory) is not null && !File.Exists(Path.Combine(directory, FileName)))
        {
            throw new RaftConfigurationException(
                $"{directory} has a journal but no file '{FileName}', so it was written by a version of RaftAkka with another "
                + $"storage format. Nothing was changed. {JournalFormat.EarlierFormatRemedy}");
        }
    }

    /// <summary>Durably marks a directory. Call it before the journal is created.</summary>
    public static void Write(string directory)
    {
        var path = Path.Combine(directory, FileName);
        if (!File.Exists(path))
        {
            PrivateFiles.Create(path).Dispose();
            DurableDirectory.Sync(directory);
        }
    }
}
