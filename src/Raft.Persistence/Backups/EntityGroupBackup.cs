using Akka.Actor;
using Raft.Actors.Protocol;
using Raft.Backups;
using Raft.Partitions;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Backups;

/// <summary>Backs up and restores the entities, as one part per group or partition.</summary>
/// <param name="system">The actor system of the clients.</param>
/// <param name="client">The client of an unpartitioned group.</param>
/// <param name="groups">The entities' groups.</param>
internal sealed class EntityGroupBackup(ActorSystem system, RaftClient client, EntityGroups groups)
    : GroupBackup(groups.Settings.Group, BackupGroupKind.Entities)
{
    // Entities have only one kind of backup, but an empty selection would ask for an ordinary snapshot.
    private static readonly byte[] Everything = [1];

    public override RaftClient Client => groups.Partitions?.MapGroup ?? client;

    public override PartitionClient? Partitions => groups.Partitions;

    public override ReadOnlyMemory<byte> Selection => Everything;

    public override Task<(long? Events, long? LastOffset)> SummarizeAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks) =>
        SummarizeAsync(blocks, onPosition: null);

    public override async Task WriteAsync(BackupRun run)
    {
        foreach (var group in groups.All)
        {
            run.Fraction = (double)groups.All.IndexOf(group) / groups.All.Length;
            await run.RetryAsync(attempt => WritePartAsync(group.Slots?.First, attempt, run)).ConfigureAwait(false);
        }
    }

    public override async Task<RestorePlan> PlanRestoreAsync(BackupGroup source, RestoreRun run)
    {
        var parts = source.Parts;
        RaftClient[] clients = [client];
        if (!parts.Select(static part => part.Slot).SequenceEqual(groups.All.Select(static group => group.Slots?.First)))
        {
            throw new BackupException($"the backup has {parts.Length} parts, which do not match the group's partitions");
        }

        if (groups.Partitions is { } partitions)
        {
            (var map, parts) = await run.SelectAsync(partitions, parts).ConfigureAwait(false);
            clients = [.. parts.Select(part => run.Connect(partitions, map, map.Owners[part.Slot!.Value]))];
        }
        else
        {
            RequireNoPartition(run);
        }

        var restores = parts
            .Select(part => groups.All.First(group => group.Slots?.First == part.Slot))
            .Select(group => new EntityRestore(group, run.Backup, run.CancellationToken) { Timeout = run.Options.RetryTimeout })
            .ToList();
        RestoreProgress[] progress = [];
        await TranslateAsync(CheckAsync()).ConfigureAwait(false);
        var commandLimits = await Task.WhenAll(parts.Select(RequireRoomAsync)).ConfigureAwait(false);
        return new RestorePlan(parts, ValidateAsync, archive => TranslateAsync(RestoreAsync(archive)))
        {
            ConfirmAsync = () => TranslateAsync(CheckAsync()),
            BeginAsync = () => TranslateAsync(Task.WhenAll(restores.Select(static restore => restore.BeginAsync()))),
        };

        async Task CheckAsync()
        {
            // Entities are restored last, so the application may be running again. Rolling the other groups back once more would
            // lose its writes.
            progress = await Task.WhenAll(restores.Select(static restore => restore.CheckAsync())).ConfigureAwait(false);
            if (progress.All(static part => part.IsComplete))
            {
                throw new BackupException(
                    "it has already been restored completely from this backup. To restore other groups again, name them");
            }
        }

        Task<int> RequireRoomAsync(BackupPart part, int position)
        {
            // An interrupted restore has passed this check, and has used some of that room since.
            var bytes = progress[position].Items > 0 ? 0 : part.Bytes;
            return run.Checks.RequireRoomAsync(clients[position], new CheckRestore(bytes, StateMachine: null));
        }

        async Task ValidateAsync(ArchiveReader archive)
        {
            foreach (var (part, restore, limit) in parts.Zip(restores, commandLimits))
            {
                await restore.ValidateAsync(BackupItems.ReadAsync(archive.BlocksOfAsync(part, run.CancellationToken)), limit)
                    .ConfigureAwait(false);
            }
        }

        async Task RestoreAsync(ArchiveReader archive)
        {
            foreach (var (part, restore) in parts.Zip(restores))
            {
                await restore.RunAsync(BackupItems.ReadAsync(archive.BlocksOfAsync(part, run.CancellationToken)))
                    .ConfigureAwait(false);
            }
        }
    }

    private static async Task<(long? Events, long? LastOffset)> SummarizeAsync(
        IAsyncEnumerable<ReadOnlyMemory<byte>> blocks, Action<long>? onPosition)
    {
        var events = 0L;
        var lastOffset = 0L;
        await foreach (var items in BackupItems.ReadAsync(blocks).ConfigureAwait(false))
        {
            events += items.Events.Length;
            lastOffset = items.EndPosition;
            if (items.Events is [.., var last])
            {
                onPosition?.Invoke(last.Position);
            }
        }

        return (events, lastOffset);
    }

    private static async Task TranslateAsync(Task step)
    {
        try
        {
            await step.ConfigureAwait(false);
        }
        catch (RaftPersistenceException failure)
        {
            throw new BackupException(failure.Message, cause: failure);
        }
    }

    private static async Task<long> FindLastPositionAsync(StateExport export, BackupRun run)
    {
        var request = new Read(EntityCodec.Encode(new ReadStatistics()), ReadConsistency.Stale);
        var read = await export.TryAskAsync<ReadResult>(request, run.CancellationToken).ConfigureAwait(false);
        return read is not null && EntityClient.Decode(read.Result) is EntityStatistics statistics ? statistics.LastPosition : 0;
    }

    private async Task WritePartAsync(int? slot, int attempt, BackupRun run)
    {
        using var partition = await ConnectAsync(slot, run).ConfigureAwait(false);
        var export = await StateExport.OpenAsync(system, partition?.Client ?? client, Everything, attempt, run)
            .ConfigureAwait(false);
        await run.BeginPartAsync(export, slot).ConfigureAwait(false);
        var lastPosition = slot is null ? await FindLastPositionAsync(export, run).ConfigureAwait(false) : 0;
        Action<long>? onPosition = slot is null ? position => run.Estimate(position, lastPosition) : null;
        var (events, lastOffset) = await SummarizeAsync(WriteBlocksAsync(), onPosition).ConfigureAwait(false);
        await run.CompleteAsync(export, run.Current with { Events = events, LastOffset = lastOffset }).ConfigureAwait(false);

        async IAsyncEnumerable<ReadOnlyMemory<byte>> WriteBlocksAsync()
        {
            await foreach (var block in export.BlocksAsync(run.CancellationToken).ConfigureAwait(false))
            {
                await run.WriteBlockAsync(block).ConfigureAwait(false);
                yield return block;
            }
        }
    }

    private async Task<Partitions.PartitionClient.Connection?> ConnectAsync(int? slot, BackupRun run)
    {
        if (slot is null)
        {
            return null;
        }

        var map = await run.GetMapAsync(groups.Partitions!).ConfigureAwait(false);
        return !map.Owners.IsEmpty && map.Find(map.Owners[slot.Value]) is { IsBootstrapped: true } owner
            ? groups.Partitions!.Connect(map, owner.Id)
            : throw new RaftRequestException(new SnapshotNotFound($"the partition of slot {slot} has not been bootstrapped"));
    }
}
