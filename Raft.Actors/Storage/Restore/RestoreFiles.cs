using System.Globalization;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Restore;

/// <summary>
/// The files that a manual restore of an on-disk state needs next to the <c>state</c> directory: the uploads, and the directory
/// in which a second state machine tries one.
/// </summary>
/// <param name="fileSystem">The file system.</param>
/// <param name="directory">The server's directory for the group.</param>
internal sealed class RestoreFiles(IFileSystem fileSystem, string directory)
{
    private const string UploadPrefix = "restore-";
    private const string UploadExtension = ".upload";

    private string TrialPath => Path.Combine(directory, "restore-trial");

    /// <summary>Returns a restore's upload, which is believed to hold the given bytes already.</summary>
    public DurableUpload OpenUpload(long id, BlockDigest received, Action<string> onLost)
    {
        var path = Path.Combine(directory, FormattableString.Invariant($"{UploadPrefix}{id}{UploadExtension}"));
        return new DurableUpload(fileSystem, path, received, onLost);
    }

    /// <summary>Deletes the uploads of the restores with a lower id. It may run on any thread.</summary>
    public void DeleteUploadsBefore(long id)
    {
        var uploads = fileSystem.DirectoryExists(directory)
            ? fileSystem.GetFiles(directory, $"{UploadPrefix}*{UploadExtension}")
            : [];
        var ended = Array.FindAll(uploads, path => IdOf(path) < id);
        Array.ForEach(ended, fileSystem.Delete);
        if (ended.Length > 0)
        {
            fileSystem.SyncDirectory(directory);
        }
    }

    /// <summary>Creates an empty directory for a trial, and returns its path.</summary>
    public string CreateTrial()
    {
        DeleteTrial();
        fileSystem.CreateDirectory(directory, isRoot: true);
        fileSystem.CreateDirectory(TrialPath);
        return Path.GetFullPath(TrialPath);
    }

    public long MeasureTrial() => fileSystem.GetSize(TrialPath);

    public void DeleteTrial()
    {
        if (fileSystem.DirectoryExists(TrialPath))
        {
            fileSystem.DeleteDirectory(TrialPath);
        }
    }

    private static long? IdOf(string path)
    {
        var digits = Path.GetFileNameWithoutExtension(path).AsSpan(UploadPrefix.Length);
        return long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id : null;
    }
}
