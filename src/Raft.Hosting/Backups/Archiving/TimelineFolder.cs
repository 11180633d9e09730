using System.Runtime.CompilerServices;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups.Stores;

namespace Raft.Backups.Archiving;

/// <summary>What a base says of itself.</summary>
/// <param name="Key">The key under which it was written.</param>
/// <param name="StateMachine">The name of the state machine.</param>
internal sealed record BaseHeader(string Key, string StateMachine)
{
    /// <inheritdoc cref="BackupGroup.Unconfirmed"/>
    public string? Unconfirmed { get; init; }
}

/// <summary>
/// Lists, writes and reads the objects of one timeline. Methods throw <see cref="IOException"/> if the store fails, and
/// <see cref="InvalidDataException"/>, with the object's URL, if one is missing, damaged or foreign.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="group">The group's name.</param>
/// <param name="timeline">The timeline.</param>
internal sealed class TimelineFolder(IObjectStore store, string group, Timeline timeline)
{
    private const string Root = "archive";

    public Timeline Timeline => timeline;

    /// <summary>Lists the timelines of all groups that have had this name, oldest first.</summary>
    public static async Task<ImmutableArray<TimelineFolder>> ListAsync(
        IObjectStore store, string group, CancellationToken cancellationToken)
    {
        var folders = await store.ListAsync($"{Root}/{group}", cancellationToken).ConfigureAwait(false);
        return
        [
            .. folders.Where(static one => one.IsFolder)
                .Select(static one => Timeline.TryParse(one.Name))
                .OfType<Timeline>()
                .Select(found => new TimelineFolder(store, group, found)),
        ];
    }

    /// <summary>Lists the bases, oldest first.</summary>
    public async Task<ImmutableArray<StoredBase>> ListBasesAsync(CancellationToken cancellationToken)
    {
        var objects = await store.ListAsync(KeyOf(ArchiveNames.Bases), cancellationToken).ConfigureAwait(false);
        return [.. objects.Select(static one => ArchiveNames.TryParseBase(one.Name, one.Bytes)).OfType<StoredBase>()];
    }

    /// <summary>Lists the segments that end after an entry, in the order of their last entries.</summary>
    public async IAsyncEnumerable<StoredSegment> ListSegmentsAsync(
        LogPosition after, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var firstHour = ArchiveNames.HourOf(after);
        var hours = await ListHoursAsync(cancellationToken).ConfigureAwait(false);
        foreach (var hour in hours.Where(hour => string.CompareOrdinal(hour, firstHour) >= 0))
        {
            var segments = await ListHourAsync(hour, cancellationToken).ConfigureAwait(false);
            foreach (var segment in segments.Where(segment => segment.Last.Index > after.Index))
            {
                yield return segment;
            }
        }
    }

    /// <summary>Returns the segment with the last entry; null if there is none.</summary>
    public async Task<StoredSegment?> FindLastSegmentAsync(CancellationToken cancellationToken)
    {
        foreach (var hour in Enumerable.Reverse(await ListHoursAsync(cancellationToken).ConfigureAwait(false)))
        {
            if (await ListHourAsync(hour, cancellationToken).ConfigureAwait(false) is [.., var last])
            {
                return last;
            }
        }

        return null;
    }

    public Task WriteAsync(ArchiveSegment segment, CancellationToken cancellationToken)
    {
        var key = KeyOf(ArchiveNames.OfSegment(segment.Entries[0].Index, LogPosition.Of(segment.Entries[^1])));
        return store.PutAsync(
            key, output => SegmentFormat.WriteAsync(output, key, segment, cancellationToken), cancellationToken);
    }

    public async Task<ArchiveSegment> ReadAsync(StoredSegment stored, CancellationToken cancellationToken)
    {
        var key = KeyOf(ArchiveNames.OfSegment(stored.FirstIndex, stored.Last));
        try
        {
            var input = await store.OpenAsync(key, cancellationToken).ConfigureAwait(false);
            await using var disposal = input.ConfigureAwait(false);
            var (ownKey, segment) = await SegmentFormat.ReadAsync(input, cancellationToken).ConfigureAwait(false);
            RequireKey(ownKey, key);
            return segment;
        }
        catch (Exception failure) when (failure is InvalidDataException or FileNotFoundException)
        {
            throw Unusable(key, failure);
        }
    }

    /// <summary>Writes a base, in the records of a backup: its header, its blocks, and its header with the verdict.</summary>
    /// <param name="last">The last entry that the state includes.</param>
    /// <param name="stateMachine">The name of the state machine.</param>
    /// <param name="blocks">The blocks of the replica's image.</param>
    /// <param name="confirmAsync">Returns why the state is unconfirmed, or null. If it throws, nothing is stored.</param>
    /// <param name="cancellationToken">Cancels the write.</param>
    public Task WriteBaseAsync(
        LogPosition last, string stateMachine, IAsyncEnumerable<ReadOnlyMemory<byte>> blocks, Func<Task<string?>> confirmAsync,
        CancellationToken cancellationToken)
    {
        var header = new BaseHeader(KeyOf(ArchiveNames.OfBase(last)), stateMachine);
        return store.PutAsync(header.Key, WriteRecordsAsync, cancellationToken);

        async Task WriteRecordsAsync(Stream output)
        {
            var records = new ArchiveWriter(output);
            await records.WriteAsync(RecordKind.Part, ArchiveFormat.Write(header), cancellationToken).ConfigureAwait(false);
            await foreach (var block in blocks.ConfigureAwait(false))
            {
                await records.WriteAsync(RecordKind.Block, block, cancellationToken).ConfigureAwait(false);
            }

            var judged = header with { Unconfirmed = await confirmAsync().ConfigureAwait(false) };
            await records.WriteAsync(RecordKind.Manifest, ArchiveFormat.Write(judged), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Reads and verifies a whole base.</summary>
    /// <param name="stored">The base.</param>
    /// <param name="onBlock">Receives each block, which is valid until it returns; null to only verify them.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    public async Task<BaseHeader> ReadAsync(
        StoredBase stored, Func<BaseHeader, ReadOnlyMemory<byte>, Task>? onBlock, CancellationToken cancellationToken)
    {
        var key = KeyOf(ArchiveNames.OfBase(stored.Last));
        try
        {
            var input = await store.OpenAsync(key, cancellationToken).ConfigureAwait(false);
            await using var disposal = input.ConfigureAwait(false);
            var records = new ArchiveReader(input);
            var header = await records.ReadAsync(cancellationToken).ConfigureAwait(false) == RecordKind.Part
                ? ArchiveFormat.Read<BaseHeader>(records.Payload)
                : throw new InvalidDataException("it is a backup, and no base of a log archive");
            RequireKey(header.Key, key);
            while (await records.ReadAsync(cancellationToken).ConfigureAwait(false) == RecordKind.Block)
            {
                await (onBlock?.Invoke(header, records.Payload) ?? Task.CompletedTask).ConfigureAwait(false);
            }

            header = ArchiveFormat.Read<BaseHeader>(records.Payload);
            return await input.ReadAsync(new byte[1], cancellationToken).ConfigureAwait(false) == 0
                ? header
                : throw new InvalidDataException("it has further bytes after its end");
        }
        catch (Exception failure) when (failure is InvalidDataException or FileNotFoundException)
        {
            throw Unusable(key, failure);
        }
    }

    /// <summary>Deletes the bases before an index, and then the segments that only they need.</summary>
    public async Task DeleteBeforeAsync(long index, CancellationToken cancellationToken)
    {
        var bases = await ListBasesAsync(cancellationToken).ConfigureAwait(false);
        foreach (var expired in bases.Where(one => one.Last.Index < index))
        {
            await store.DeleteAsync(KeyOf(ArchiveNames.OfBase(expired.Last)), cancellationToken).ConfigureAwait(false);
        }

        var segments = ListSegmentsAsync(default, cancellationToken).TakeWhile(one => one.Last.Index < index);
        await foreach (var expired in segments.ConfigureAwait(false))
        {
            await store.DeleteAsync(KeyOf(ArchiveNames.OfSegment(expired.FirstIndex, expired.Last)), cancellationToken)
                .ConfigureAwait(false);
        }
    }

    private static void RequireKey(string written, string expected)
    {
        if (written != expected)
        {
            throw new InvalidDataException($"it does not belong here, because it was written as {written}");
        }
    }

    private InvalidDataException Unusable(string key, Exception cause)
    {
        var reason = cause is FileNotFoundException ? "it no longer exists" : cause.Message.TrimEnd('.');
        return new($"{key} in {store.Location} cannot be used: {reason}", cause);
    }

    private string KeyOf(string name) => $"{Root}/{group}/{timeline.Name}/{name}";

    private async Task<List<string>> ListHoursAsync(CancellationToken cancellationToken)
    {
        var folders = await store.ListAsync(KeyOf(ArchiveNames.Log), cancellationToken).ConfigureAwait(false);
        return [.. folders.Where(static one => one.IsFolder).Select(static one => one.Name)];
    }

    private async Task<List<StoredSegment>> ListHourAsync(string hour, CancellationToken cancellationToken)
    {
        var objects = await store.ListAsync(KeyOf($"{ArchiveNames.Log}/{hour}"), cancellationToken).ConfigureAwait(false);
        return
        [
            .. objects.Select(static one => ArchiveNames.TryParseSegment(one.Name, one.Bytes))
                .OfType<StoredSegment>()
                .Where(segment => ArchiveNames.HourOf(segment.Last) == hour),
        ];
    }
}
