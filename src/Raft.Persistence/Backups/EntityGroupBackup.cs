using Akka.Actor;
using Raft.Actors.Protocol;
using Raft.Backups;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Backups;

/// <summary>Backs up and restores the entities.</summary>
/// <param name="system">The actor system of the clients.</param>
/// <param name="client">The group's client, for administrative requests.</param>
/// <param name="entities">The client for the entities' commands.</param>
internal sealed class EntityGroupBackup(ActorSystem system, RaftClient client, EntityClient entities)
    : GroupBackup(entities.Settings.Group, BackupGroupKind.Entities)
{
    // Entities have only one kind of backup, but an empty selection would ask for an ordinary snapshot.
    private static readonly byte[] Everything = [1];

    public override RaftClient Client => client;

    public override ReadOnlyMemory<byte> Selection => Everything;

    public override Task<(long? Events, long? LastOffset)> SummarizeAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks) =>
        SummarizeAsync(blocks, onPosition: null);

    public override Task WriteAsync(BackupRun run) => run.RetryAsync(attempt => WritePartAsync(attempt, run));

    public override async Task<RestorePlan> PlanRestoreAsync(BackupGroup source, RestoreRun run)
    {
        var restore = new EntityRestore(entities, run.Backup, run.CancellationToken) { Timeout = run.Options.RetryTimeout };
        var restoredItems = 0L;
        await TranslateAsync(CheckAsync()).ConfigureAwait(false);

        // An interrupted restore has passed this check, and has used some of that room since.
        var room = new CheckRestore(restoredItems > 0 ? 0 : source.Part.Bytes, StateMachine: null);
        var maxCommandBytes = await run.Checks.RequireRoomAsync(client, room).ConfigureAwait(false);
        return new RestorePlan(
            archive => restore.ValidateAsync(ReadItemsAsync(archive), maxCommandBytes),
            archive => TranslateAsync(restore.RunAsync(ReadItemsAsync(archive))))
        {
            ConfirmAsync = () => TranslateAsync(CheckAsync()),
            BeginAsync = () => TranslateAsync(restore.BeginAsync()),
        };

        async Task CheckAsync()
        {
            // Entities are restored last, so the application may be running again. Rolling the other groups back once more would
            // lose its writes.
            var progress = await restore.CheckAsync().ConfigureAwait(false);
            if (progress.IsComplete)
            {
                throw new BackupException(
                    "it has already been restored completely from this backup. To restore other groups again, name them");
            }

            restoredItems = progress.Items;
        }

        IAsyncEnumerable<RestoreItems> ReadItemsAsync(ArchiveReader archive) =>
            BackupItems.ReadAsync(archive.BlocksOfAsync(source.Part, run.CancellationToken));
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

    private async Task WritePartAsync(int attempt, BackupRun run)
    {
        var export = await StateExport.OpenAsync(system, client, Everything, attempt, run).ConfigureAwait(false);
        await run.BeginPartAsync(export).ConfigureAwait(false);
        var lastPosition = await FindLastPositionAsync(export, run).ConfigureAwait(false);
        var (events, lastOffset) = await SummarizeAsync(WriteBlocksAsync(), position => run.Estimate(position, lastPosition))
            .ConfigureAwait(false);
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
}
