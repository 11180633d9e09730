using Akka.Event;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>Reads one imported entity back from its group, and compares it with the source.</summary>
internal sealed class EntityVerification(
    IEntitySource source, EntityClient group, string entity, CancellationToken cancellationToken)
{
    private readonly List<string> _writers = [];
    private long _newestSnapshot;
    private bool _isStale;

    /// <summary>The first event that the entity recovers from the target, but did not recover from the source; or null.</summary>
    public long? RevivedEvent { get; private set; }

    /// <summary>
    /// Throws unless the group has all of the source's data. Returns whether it also has data that the source has deleted.
    /// </summary>
    public async Task<bool> RunAsync()
    {
        var highest = await source.HighestAsync(entity, cancellationToken).ConfigureAwait(false);
        var state = await group.ReadAsync<EntityState>(new ReadEntity(entity), null, cancellationToken).ConfigureAwait(false);
        var difference = state.Highest != highest
            ? $"its highest sequence number is {highest} in the source but {state.Highest} in the target"
            : await CompareSnapshotsAsync().ConfigureAwait(false) ?? await CompareEventsAsync(highest).ConfigureAwait(false);
        if (difference is null && !_isStale)
        {
            return false;
        }

        // An entity that has been running on the target since it was imported completely is expected to differ.
        var probe = await group.ApplyAsync<EntityResult>(new ImportEvents(entity, 0, [], 0), null, cancellationToken)
            .ConfigureAwait(false);
        if (probe is WrittenSinceImport written && written.ImportedTo >= highest)
        {
            return false;
        }

        return difference is null ? true : throw new InvalidDataException(
            $"Verification failed: {difference}. Stop the source's writers. If the source was restored or replaced since an "
            + "earlier run, import into new servers.");
    }

    private async Task<string?> CompareEventsAsync(long highest)
    {
        var copies = new PageReader(group, NoLogger.Instance, isLive: false)
            .HistoryAsync(entity, 1, highest, cancellationToken)
            .SelectMany(static page => page.AsEnumerable())
            .GetAsyncEnumerator(cancellationToken);
        await using var disposal = copies.ConfigureAwait(false);
        for (var after = 0L; after < highest;)
        {
            var page = await source.ReadAsync(entity, after, highest, cancellationToken).ConfigureAwait(false);
            foreach (var original in page)
            {
                TrackWriter(original);
                bool hasCopy;
                while ((hasCopy = await copies.MoveNextAsync().ConfigureAwait(false))
                    && copies.Current.Data.Number < original.Data.Number)
                {
                    _isStale = true;
                }

                if (!hasCopy || !IsCopy(original, copies.Current))
                {
                    return $"event {original.Data.Number} is missing or different in the target";
                }
            }

            after = page is [.., var last] ? last.Data.Number : highest;
        }

        _isStale |= await copies.MoveNextAsync().ConfigureAwait(false);
        return null;
    }

    /// <summary>
    /// Follows the source's replay filter through a recovery. Akka.Persistence.Sql 1.5.73 has one writer ID per process, so an
    /// entity that moved to another node and back looks like an old writer that kept writing.
    /// </summary>
    private void TrackWriter(StoredEvent replayed)
    {
        if (replayed.Data.Number <= _newestSnapshot || replayed.Writer == _writers.LastOrDefault())
        {
            return;
        }

        if (replayed.Writer.Length > 0 && _writers.Contains(replayed.Writer))
        {
            RevivedEvent ??= replayed.Data.Number;
            return;
        }

        _writers.Add(replayed.Writer);
        if (_writers.Count > source.DiscardedWriters + 1)
        {
            _writers.RemoveAt(0);
        }
    }

    private bool IsCopy(StoredEvent original, StoredEvent copy)
    {
        var expected = original.Data;
        var actual = copy.Data;
        return original.Writer == copy.Writer
            && expected with { Payload = actual.Payload, Tags = actual.Tags } == actual
            && expected.Tags.SequenceEqual(actual.Tags)
            && source.IsValidCopy(actual.Serializer, actual.SerializerManifest, expected.Payload, actual.Payload);
    }

    private async Task<string?> CompareSnapshotsAsync()
    {
        var to = long.MaxValue;
        var newest = -1L;
        while (await source.LoadAsync(entity, to, cancellationToken).ConfigureAwait(false) is var (header, bytes))
        {
            to = header.Number - 1;
            newest = Math.Max(newest, header.Number);
            var same = SnapshotRange.All with { MinNumber = header.Number, MaxNumber = header.Number };
            var loading = new SnapshotClient(group).LoadAsync(entity, same).WaitAsync(cancellationToken);
            if (await loading.ConfigureAwait(false) is not var (copy, copied)
                || header with { Parts = copy.Parts } != copy
                || !source.IsValidCopy(copy.Serializer, copy.Manifest, bytes, copied))
            {
                return $"snapshot {header.Number} is missing or different in the target";
            }
        }

        _newestSnapshot = newest;
        var newer = new FindSnapshot(entity, SnapshotRange.All with { MinNumber = newest + 1 });
        _isStale |= await group.ReadAsync<EntityResult>(newer, null, cancellationToken).ConfigureAwait(false) is SnapshotPart;
        return null;
    }
}
