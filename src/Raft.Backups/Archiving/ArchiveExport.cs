using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Replaying;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups.Archiving;

/// <summary>Replays some groups' archives to a target, one at a time, and writes the results as an ordinary backup.</summary>
internal sealed class ArchiveExport(
    BackupWriter backup, ArchiveTarget target, IProgress<BackupProgress>? progress, TimeProvider time,
    CancellationToken cancellationToken)
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    private volatile BackupProgress _progress = new("listing the archive", 0, 0) { IsStep = true };

    /// <summary>The groups for which <see cref="BackupGroup.IsForWaitingGroup"/> holds.</summary>
    public ImmutableArray<ArchivedGroupReader> Waiting { get; init; } = [];

    public async Task<BackupManifest> RunAsync(IReadOnlyList<ArchivedGroupReader> readers)
    {
        try
        {
            var points = await ReportWhileAsync(Task.WhenAll(
                readers.Select(reader => reader.TranslateAsync(() => reader.SelectAsync(target, cancellationToken)))))
                .ConfigureAwait(false);
            var id = readers[0].Group.Client.Environment.NewGuid();
            await backup.WriteAsync(RecordKind.Header, BackupFormat.Write(id), cancellationToken).ConfigureAwait(false);
            var groups = new List<BackupGroup>();
            foreach (var (reader, point) in readers.Zip(points))
            {
                var number = groups.Count + 1;
                groups.Add(await reader.TranslateAsync(() => ExportAsync(reader, point, number)).ConfigureAwait(false));
            }

            var times = groups.ConvertAll(group => target.Time ?? group.Part.Time!.Value);
            var manifest = new BackupManifest(id, times.Min(), times.Max(), [.. groups]);
            await backup.WriteAsync(RecordKind.Manifest, BackupFormat.Write(manifest), cancellationToken).ConfigureAwait(false);
            return manifest;
        }
        catch (BackupException failure) when (backup.Bytes > 0)
        {
            // If the backup's own stream has failed, this write fails too, and must not hide the cause.
            await backup.WriteAsync(RecordKind.Failure, BackupFormat.Write(failure.Message), cancellationToken).AsTask()
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    private async Task<BackupGroup> ExportAsync(ArchivedGroupReader reader, RestorePoint point, int number)
    {
        try
        {
            var exported = reader.Group.HasLog
                ? await ReplayAsync(reader, point, number).ConfigureAwait(false)
                : await CopyBaseAsync(point, number).ConfigureAwait(false);
            return exported with
            {
                IsForWaitingGroup = Waiting.Contains(reader),
                Timeline = point.Timeline.Folder.Timeline.Name,
                OtherTimelines = point.Timeline.OtherTimelines,
            };
        }
        catch (Exception failure) when (failure is InvalidDataException or ReplayException or MalformedMessageException)
        {
            var stored = point.Period.Bases.Last(candidate => candidate.Last.Index <= point.Index);
            await reader.RequestRepairAsync(point.Timeline, stored, cancellationToken).ConfigureAwait(false);
            throw;
        }
    }

    private async Task<BackupGroup> CopyBaseAsync(RestorePoint point, int number)
    {
        await backup.WriteAsync(RecordKind.Part, default, cancellationToken).ConfigureAwait(false);
        var stored = point.Period.Bases.Last(candidate => candidate.Last.Index <= point.Index);
        var group = await point.Timeline.Folder.ReadAsync(stored, CopyAsync, cancellationToken).ConfigureAwait(false);
        return group with { Part = group.Part with { Number = number, IsStale = true } };

        Task CopyAsync(BaseHeader header, ReadOnlyMemory<byte> block) =>
            header.IsInState ? backup.WriteAsync(RecordKind.Block, block, cancellationToken).AsTask() : Task.CompletedTask;
    }

    private async Task<BackupGroup> ReplayAsync(ArchivedGroupReader reader, RestorePoint point, int number)
    {
        var group = reader.Group;
        ReportReading(0);
        var loaded = await ReportWhileAsync(reader.LoadAsync(point, point.Index, null, ReportReading, cancellationToken))
            .ConfigureAwait(false);
        await using var disposal = loaded.ConfigureAwait(false);
        var (replay, source, log, _, plan) = loaded;
        await ReportWhileAsync(ApplyAsync()).ConfigureAwait(false);

        // The backup may need the disk space of the segments' copies.
        loaded.Copies.Dispose();
        var (view, part) = await replay.RunAsync(replica => TakeView(replica, number)).ConfigureAwait(false);
        using (view)
        {
            await backup.WriteAsync(RecordKind.Part, default, cancellationToken).ConfigureAwait(false);
            await WriteBlocksAsync().ConfigureAwait(false);
        }

        return source with { Part = part with { Time = plan.Last.Time }, Unconfirmed = plan.Dispute ?? source.Unconfirmed };

        void Report(string activity, double fraction, long bytes = 0) =>
            _progress = new BackupProgress($"{group.Name}: {activity}", bytes, fraction) { IsStep = true };

        void ReportReading(double fraction) => Report("reading the base and the log", fraction);

        async Task<bool> ApplyAsync()
        {
            await foreach (var segment in loaded.ReadLogAsync(cancellationToken).ConfigureAwait(false))
            {
                Report("replaying the log", log.ShareUpTo(segment.Entries[0].Index - 1));
                await replay.ApplyAsync(segment.Entries, plan, []).ConfigureAwait(false);
            }

            return true;
        }

        async Task WriteBlocksAsync()
        {
            using var blocks = Guard(() => view.Blocks().GetEnumerator());
            while (Guard(blocks.MoveNext))
            {
                part = part with { LastOffset = part.LastOffset ?? group.Backup.ReadLastOffset?.Invoke(blocks.Current) };
                var digest = part.Digest.Add(blocks.Current.Span);
                part = part with { Bytes = digest.Bytes, Checksum = digest.Checksum };
                await backup.WriteAsync(RecordKind.Block, blocks.Current, cancellationToken).ConfigureAwait(false);

                // The state is probably about as large as it was in the base.
                Report("storing the state", Math.Min(0.99, (double)part.Bytes / Math.Max(1, source.Part.Bytes)), part.Bytes);
                progress?.Report(_progress);
            }
        }
    }

    private static (IStateMachineSnapshot View, BackupPart Part) TakeView(ScratchReplica replica, int number)
    {
        var state = replica.State;
        var part = new BackupPart(number, state.LastApplied, state.Version, 0, 0)
        {
            LogTime = state.Sessions.Time,
            Level = state.Level,
        };
        return (state.TakeView(), part);
    }

    /// <summary>Runs the application's code that writes its state, whose exceptions fail only this export.</summary>
    private static T Guard<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception failure)
        {
            throw new ReplayException($"the replayed state cannot be stored: {failure.Message}", failure);
        }
    }

    /// <summary>Waits for work that writes nothing, and reports its progress, which also keeps a connection open.</summary>
    private async Task<T> ReportWhileAsync<T>(Task<T> work)
    {
        try
        {
            while (true)
            {
                await ((Task)work).WaitAsync(ReportInterval, time, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (work.IsCompleted)
                {
                    return await work.ConfigureAwait(false);
                }

                progress?.Report(_progress);
                await backup.WriteAsync(RecordKind.Progress, BackupFormat.Write(_progress), cancellationToken)
                    .ConfigureAwait(false);
            }
        }
        catch when (!work.IsFaulted && !work.IsCanceled)
        {
            // The backup's reader is gone. The work still owns a replica and its directory, which the next replay needs.
            await ((Task)work).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (work.IsCompletedSuccessfully && await work.ConfigureAwait(false) is LoadedReplay abandoned)
            {
                await abandoned.DisposeAsync().ConfigureAwait(false);
            }

            throw;
        }
    }
}
