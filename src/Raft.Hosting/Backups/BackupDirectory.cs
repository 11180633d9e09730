using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Akka.Event;
using Raft.Backups.Stores;

namespace Raft.Backups;

/// <summary>
/// The scheduled backups of one cluster, at the top of a store that may hold those of others too. Its methods use the listing
/// of the last <see cref="RefreshAsync"/>.
/// </summary>
/// <param name="store">The store, which decodes what it reads.</param>
/// <param name="identities">The identity of each group, by its name.</param>
/// <param name="log">Receives a warning for each invalid backup.</param>
/// <param name="recoveries">The number of forced recoveries of all those groups together.</param>
internal sealed class BackupDirectory(
    IObjectStore store, IReadOnlyDictionary<string, string> identities, ILoggingAdapter log, long recoveries = 0)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";
    private const string WaitingExtension = ".waiting";
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ReadRetryDelay = TimeSpan.FromMinutes(5);

    // The end of this cluster's file names. It depends on every group's identity, so the backups of a group that was lost are
    // never deleted in favour of its empty successor's. It depends on the recoveries too, because the servers that one has
    // abandoned may still run, and each side must keep the other's backups.
    private readonly string _suffix = SuffixOf(identities.Values, recoveries);

    // The outcome for each file that has been read.
    private readonly Dictionary<Entry, Verdict> _verified = [];

    // Whether the files with another ending are from before a release that only added groups.
    private readonly Dictionary<string, bool> _isEarlierRelease = [];

    private List<Entry> _newestFirst = [];
    private DateTimeOffset _listedAt;

    /// <summary>The time of the newest backup that is not known to be invalid. This reads none.</summary>
    public DateTimeOffset? Newest => Select(_suffix).Find(MayBeValid)?.Time;

    /// <summary>A group of the newest backup that no majority has confirmed, as far as it was verified.</summary>
    public BackupGroup? Doubtful => Select(_suffix).Find(MayBeValid) is { } newest ? FindDoubtful(newest) : null;

    /// <summary>Returns the key of a new backup.</summary>
    public string KeyAt(DateTimeOffset time) => time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture) + _suffix;

    /// <summary>Lists the store. Files of the future come from a clock that was wrong, and must not count.</summary>
    public async Task RefreshAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        var files = new List<Entry>();
        foreach (var file in await store.ListAsync(string.Empty, cancellationToken).ConfigureAwait(false))
        {
            var hasTime = DateTimeOffset.TryParseExact(
                file.Name.Split('-')[0], TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time);
            if (hasTime && time <= now + MaxClockSkew && !file.IsFolder)
            {
                files.Add(new Entry(file.Name, time, file.Bytes));
            }
        }

        _newestFirst = [.. files.OrderByDescending(static file => file.Time)];
        _listedAt = now;
        foreach (var (file, verdict) in _verified.ToList())
        {
            if (!files.Contains(file) || (now - verdict.InterruptedAt)?.Duration() >= ReadRetryDelay)
            {
                _verified.Remove(file);
            }
        }
    }

    /// <summary>Reads a backup unless that has been done, and returns why it is invalid; null if it is valid.</summary>
    public async Task<string?> FindProblemAsync(string key, CancellationToken cancellationToken) =>
        _newestFirst.Find(file => file.Key == key) is { } listed
            ? (await VerifyOnceAsync(listed, cancellationToken).ConfigureAwait(false)).Problem
            : "the store does not list it";

    /// <summary>Deletes the backups beyond a number, but only after a newer one has been read and found valid.</summary>
    public async Task PruneAsync(int keep, CancellationToken cancellationToken)
    {
        var files = await SelectOwnAsync(Select(ArchiveFormat.Extension), cancellationToken).ConfigureAwait(false);
        if (await FindValidAsync(files, cancellationToken).ConfigureAwait(false) is not { } newest)
        {
            return;
        }

        // An older backup that cannot be read, for example after a change of the encryption key, may be intact. So it counts as
        // one of the backups to keep, and is deleted only when it is too old.
        var counted = files.Where(file => MayBeValid(file) || (IsUndecided(file) && file.Time < newest.Time));
        var oldestKept = counted.Take(keep).Last();

        // A long dispute between replicas must not rotate the last backup from before it away. While a backup cannot be read,
        // it may be that one.
        var confirmed = await FindValidAsync(files, cancellationToken, skipsDoubtful: true).ConfigureAwait(false);
        var expired = files.Where(file => file.Time < oldestKept.Time && file != confirmed && !MayBeLastConfirmed(file));
        var markers = newest.Suffix == _suffix ? Select(_suffix + WaitingExtension) : [];
        foreach (var file in expired.Concat(markers).ToList())
        {
            await store.DeleteAsync(file.Key, cancellationToken).ConfigureAwait(false);
            _newestFirst.Remove(file);
        }

        bool MayBeLastConfirmed(Entry file) => IsUndecided(file) && (confirmed is null || file.Time > confirmed.Time);
    }

    /// <summary>
    /// Returns whether the first backup must wait. A group that replaces a lost one is empty at first, and its backup must not
    /// become the newest before the restore. A release that only adds or removes groups has lost nothing, and does not wait.
    /// </summary>
    public async Task<bool> MayAwaitRestoreAsync(TimeSpan interval, CancellationToken cancellationToken)
    {
        if (!await MayHavePredecessorAsync(cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        // An empty object records when the wait began, because deployments may be more frequent than the interval.
        if (Select(_suffix + WaitingExtension) is [.., var first])
        {
            return _listedAt - first.Time < interval;
        }

        await store.PutAsync(KeyAt(_listedAt) + WaitingExtension, static _ => Task.CompletedTask, cancellationToken)
            .ConfigureAwait(false);
        return true;
    }

    private static string SuffixOf(IEnumerable<string> identities, long recoveries)
    {
        var hash = HashOf(recoveries == 0 ? identities : identities.Append($"recovery {recoveries}"));
        return $"-{hash}{ArchiveFormat.Extension}";
    }

    private static string HashOf(IEnumerable<string> identities) => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.ASCII.GetBytes(string.Concat(identities.Order(StringComparer.Ordinal)))), 0, 8);

    private async Task<bool> MayHavePredecessorAsync(CancellationToken cancellationToken)
    {
        foreach (var file in Select(ArchiveFormat.Extension))
        {
            var verdict = await VerifyOnceAsync(file, cancellationToken).ConfigureAwait(false);
            if (verdict.Manifest is { } manifest)
            {
                var shared = manifest.Groups.Where(group => identities.ContainsKey(group.Name)).ToList();
                return shared.Count == 0 || shared.Exists(group => identities[group.Name] != group.Identity);
            }

            // A new cluster may lack the encryption key of the earlier one. The manifest is then unreadable, and only the suffix
            // of the file's name shows which cluster wrote the backup.
            if (!verdict.IsDecided)
            {
                return file.Suffix != _suffix;
            }
        }

        return false;
    }

    private BackupGroup? FindDoubtful(Entry file) =>
        _verified.GetValueOrDefault(file)?.Manifest?.Groups.FirstOrDefault(static group => group.IsDoubtful);

    private bool MayBeValid(Entry file) =>
        _verified.TryGetValue(file, out var verdict) ? verdict.Manifest is not null : file.Bytes > 0;

    private bool IsUndecided(Entry file) => _verified.GetValueOrDefault(file) is { IsDecided: false };

    private List<Entry> Select(string ending) =>
        _newestFirst.FindAll(file => file.Key.EndsWith(ending, StringComparison.Ordinal));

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
                var groups = _verified[valid].Manifest!.Groups;
                _isEarlierRelease[series.Key] = groups.All(group => identities.GetValueOrDefault(group.Name) == group.Identity)
                    && series.Key == SuffixOf(groups.Select(static group => group.Identity), recoveries);
            }
        }

        return files.FindAll(file => file.Suffix == _suffix || _isEarlierRelease.GetValueOrDefault(file.Suffix));
    }

    private async Task<Entry?> FindValidAsync(List<Entry> files, CancellationToken cancellationToken, bool skipsDoubtful = false)
    {
        foreach (var file in files)
        {
            var verdict = await VerifyOnceAsync(file, cancellationToken).ConfigureAwait(false);
            if (verdict.Manifest is not null && !(skipsDoubtful && FindDoubtful(file) is not null))
            {
                return file;
            }
        }

        return null;
    }

    private async Task<Verdict> VerifyOnceAsync(Entry file, CancellationToken cancellationToken)
    {
        if (_verified.TryGetValue(file, out var known))
        {
            return known;
        }

        try
        {
            using var backup = await store.OpenAsync(file.Key, cancellationToken).ConfigureAwait(false);
            var manifest = await BackupClient.VerifyDecodedAsync(backup, cancellationToken).ConfigureAwait(false);
            return _verified[file] = new Verdict(manifest, Problem: null, IsDecided: true, InterruptedAt: null);
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException)
        {
            log.Warning("Failed to verify {Path}, so it does not count as a backup: {Reason}", file.Key, failure.Message);
            var isInterrupted = failure is IOException;
            var isDecided = !isInterrupted && !ObjectCodec.IsKeyMismatch(failure);
            return _verified[file] = new Verdict(Manifest: null, failure.Message, isDecided, isInterrupted ? _listedAt : null);
        }
    }

    private sealed record Entry(string Key, DateTimeOffset Time, long Bytes)
    {
        public string Suffix => Key[Key.LastIndexOf('-')..];
    }

    /// <param name="Manifest">The manifest of a valid backup.</param>
    /// <param name="Problem">Why there is no manifest.</param>
    /// <param name="IsDecided">False if the backup may be intact, because the store failed or a key is missing.</param>
    /// <param name="InterruptedAt">When the store failed. Such a backup is read again later.</param>
    private sealed record Verdict(BackupManifest? Manifest, string? Problem, bool IsDecided, DateTimeOffset? InterruptedAt);
}
