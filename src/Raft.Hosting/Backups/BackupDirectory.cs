using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Akka.Event;
using Raft.Actors.Storage.Files;

namespace Raft.Backups;

/// <summary>The scheduled backups of one cluster, in a directory that may hold those of others too.</summary>
/// <param name="directory">The directory's full path.</param>
/// <param name="identities">The identity of each group, by its name.</param>
/// <param name="log">Receives a warning for each invalid archive.</param>
internal sealed class BackupDirectory(string directory, IReadOnlyDictionary<string, string> identities, ILoggingAdapter log)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";
    private const string WaitingExtension = ".waiting";
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    // The end of this cluster's file names. It depends on every group's identity, so the backups of a group that was lost are
    // never deleted in favour of its empty successor's.
    private readonly string _suffix = SuffixOf(identities.Values);

    // The manifest of each file that has been read; null if the file is invalid.
    private readonly Dictionary<Entry, BackupManifest?> _verified = [];

    // Whether the files with another ending are from before a release that only added groups.
    private readonly Dictionary<string, bool> _isEarlierRelease = [];

    /// <summary>Returns the path of a new backup, and deletes the leftovers of earlier attempts.</summary>
    public string Prepare(DateTimeOffset now)
    {
        // Any partial file was left by a crash, or belongs to a former leader that is giving up.
        Array.ForEach(Directory.GetFiles(directory, ArchiveWriter.PartialPathOf($"*{_suffix}", "*")), File.Delete);
        return PathAt(now);
    }

    /// <summary>Returns the time of the newest backup that is not known to be invalid, without reading any.</summary>
    public DateTimeOffset? FindNewest(DateTimeOffset now) => List(_suffix, now).Find(MayBeValid)?.Time;

    /// <summary>Returns whether a file has been read and found invalid.</summary>
    public bool IsInvalid(string path) => _verified.Any(file => file.Key.Path == path && file.Value is null);

    /// <summary>Deletes the backups beyond a number, but only after a newer one has been read and found valid.</summary>
    public async Task PruneAsync(int keep, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var all = List(ArchiveFormat.Extension, now);
        var files = await SelectOwnAsync(all, cancellationToken).ConfigureAwait(false);
        if (await FindValidAsync(files, cancellationToken).ConfigureAwait(false) is not { } newest)
        {
            return;
        }

        var oldestKept = files.Where(MayBeValid).Take(keep).Last();

        // A long dispute between replicas must not rotate the last backup from before it away.
        var confirmed = await FindValidAsync(files, cancellationToken, skipsDoubtful: true).ConfigureAwait(false);
        var expired = files.Where(file => file.Time < oldestKept.Time && file != confirmed);
        var markers = newest.Suffix == _suffix ? List(_suffix + WaitingExtension, now) : [];
        foreach (var file in expired.Concat(markers))
        {
            File.Delete(file.Path);
        }

        foreach (var deleted in _verified.Keys.Except(all).ToList())
        {
            _verified.Remove(deleted);
        }
    }

    /// <summary>
    /// Returns whether the first backup must wait. A group that replaces a lost one is empty at first, and its backup must not
    /// become the newest before the restore. A release that only adds or removes groups has lost nothing, and does not wait.
    /// </summary>
    public async Task<bool> MayAwaitRestoreAsync(TimeSpan interval, DateTimeOffset now, CancellationToken cancellationToken)
    {
        if (await FindValidAsync(List(ArchiveFormat.Extension, now), cancellationToken).ConfigureAwait(false) is not { } newest)
        {
            return false;
        }

        var shared = _verified[newest]!.Groups.Where(group => identities.ContainsKey(group.Name)).ToList();
        if (shared.Count > 0 && shared.TrueForAll(group => identities[group.Name] == group.Identity))
        {
            return false;
        }

        // An empty file records when the wait began, because deployments may be more frequent than the interval.
        if (List(_suffix + WaitingExtension, now) is [.., var first])
        {
            return now - first.Time < interval;
        }

        PrivateFiles.Create(PathAt(now) + WaitingExtension).Dispose();
        return true;
    }

    /// <summary>Returns a group of the newest backup that no majority has confirmed, as far as it was verified.</summary>
    public BackupGroup? FindDoubtful(DateTimeOffset now) =>
        List(_suffix, now).Find(MayBeValid) is { } newest ? FindDoubtful(newest) : null;

    private BackupGroup? FindDoubtful(Entry file) =>
        _verified.GetValueOrDefault(file)?.Groups.FirstOrDefault(static group => group.IsDoubtful);

    private static string SuffixOf(IEnumerable<string> identities) => $"-{HashOf(identities)}{ArchiveFormat.Extension}";

    private static string HashOf(IEnumerable<string> identities) => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.ASCII.GetBytes(string.Concat(identities.Order(StringComparer.Ordinal)))), 0, 8);

    private string PathAt(DateTimeOffset time) =>
        Path.Combine(directory, time.ToString(TimeFormat, CultureInfo.InvariantCulture) + _suffix);

    private bool MayBeValid(Entry file) => _verified.TryGetValue(file, out var manifest) ? manifest is not null : file.Bytes > 0;

    /// <summary>
    /// Selects the files that a new backup supersedes. Those with a group that was replaced or removed are its last copy.
    /// </summary>
    private async Task<List<Entry>> SelectOwnAsync(List<Entry> files, CancellationToken cancellationToken)
    {
        var unknown = files.Where(file => file.Suffix != _suffix && !_isEarlierRelease.ContainsKey(file.Suffix));
        foreach (var series in unknown.GroupBy(static file => file.Suffix).ToList())
        {
            if (await FindValidAsync([.. series], cancellationToken).ConfigureAwait(false) is { } valid)
            {
                _isEarlierRelease[series.Key] =
                    _verified[valid]!.Groups.All(group => identities.GetValueOrDefault(group.Name) == group.Identity)
                    && series.Key == SuffixOf(_verified[valid]!.Groups.Select(static group => group.Identity));
            }
        }

        return files.FindAll(file => file.Suffix == _suffix || _isEarlierRelease.GetValueOrDefault(file.Suffix));
    }

    private async Task<Entry?> FindValidAsync(List<Entry> files, CancellationToken cancellationToken, bool skipsDoubtful = false)
    {
        foreach (var file in files)
        {
            if (!_verified.ContainsKey(file))
            {
                _verified[file] = await VerifyAsync(file.Path, cancellationToken).ConfigureAwait(false);
            }

            if (MayBeValid(file) && !(skipsDoubtful && FindDoubtful(file) is not null))
            {
                return file;
            }
        }

        return null;
    }

    private async Task<BackupManifest?> VerifyAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            using var archive = File.OpenRead(path);
            return await BackupClient.VerifyAsync(archive, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            log.Warning("Failed to verify {Path}, so it does not count as a backup: {Reason}", path, failure.Message);
            return null;
        }
    }

    /// <summary>Lists files, newest first. Those of the future come from a clock that was wrong, and must not count.</summary>
    private List<Entry> List(string ending, DateTimeOffset now)
    {
        var files = new List<Entry>();
        foreach (var file in PrivateFiles.CreateRoot(directory).GetFiles($"*{ending}"))
        {
            var hasTime = DateTimeOffset.TryParseExact(
                file.Name.Split('-')[0], TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time);
            if (hasTime && time <= now + MaxClockSkew && file.Exists)
            {
                files.Add(new Entry(file.FullName, time, file.Length, file.LastWriteTimeUtc));
            }
        }

        return [.. files.OrderByDescending(static file => file.Time)];
    }

    private sealed record Entry(string Path, DateTimeOffset Time, long Bytes, DateTime ModifiedAt)
    {
        public string Suffix => Path[Path.LastIndexOf('-')..];
    }
}
