namespace Raft.Backups;

/// <summary>Backs up and restores a group as a snapshot of its state machine, whether that is in memory or on disk.</summary>
internal sealed class SnapshotBackup(ActorSystem system, string name, Func<RaftClient> client)
    : GroupBackup(name, BackupGroupKind.Snapshot)
{
    public override RaftClient Client => client();

    public override Task WriteAsync(BackupRun run) => run.RetryAsync(async attempt =>
    {
        var export = await StateExport.OpenAsync(system, client(), default, attempt, run).ConfigureAwait(false);
        var status = await export.TryAskAsync<RaftStatus>(new GetStatus(), run.CancellationToken).ConfigureAwait(false);
        await run.BeginPartAsync(export).ConfigureAwait(false);
        await foreach (var block in export.BlocksAsync(run.CancellationToken).ConfigureAwait(false))
        {
            await run.WriteBlockAsync(block).ConfigureAwait(false);
            run.Estimate(run.Current.Bytes, status?.Snapshot.Size ?? 0);
        }

        await run.CompleteAsync(export, run.Current).ConfigureAwait(false);
    });

    public override Task<RestorePlan> PlanRestoreAsync(BackupGroup source, RestoreRun run) =>
        run.PlanUploadAsync(source, client());
}
