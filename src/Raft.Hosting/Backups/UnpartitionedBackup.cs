using Raft.Actors.Servers;

namespace Raft.Backups;

/// <summary>Backs up and restores an unpartitioned group with in-memory state, as one part: its snapshot.</summary>
internal sealed class UnpartitionedBackup(ActorSystem system, string name, Func<RaftClient> client)
    : GroupBackup(name, BackupGroupKind.Unpartitioned)
{
    public override RaftClient Client => client();

    /// <summary>Creates the backup of a group that has a server in this process, but no client.</summary>
    public static UnpartitionedBackup Of(StartedServer server)
    {
        var system = server.System;
        var group = server.Settings.Group;
        var settings = new RaftClientSettings
        {
            Group = group,
            Contacts = [((ExtendedActorSystem)system).Provider.DefaultAddress.ToString()],
        };
        var client = new Lazy<RaftClient>(() => RaftClient.Start(system, settings, $"backup-client-{Guid.NewGuid():N}"));
        return new(system, group, () => client.Value);
    }

    public override Task WriteAsync(BackupRun run) => run.RetryAsync(async attempt =>
    {
        var export = await StateExport.OpenAsync(system, client(), default, attempt, run).ConfigureAwait(false);
        await run.BeginPartAsync(export, slot: null).ConfigureAwait(false);
        await foreach (var block in export.BlocksAsync(run.CancellationToken).ConfigureAwait(false))
        {
            await run.WriteBlockAsync(block).ConfigureAwait(false);
        }

        await run.CompleteAsync(export, run.Current).ConfigureAwait(false);
    });

    public override Task<RestorePlan> PlanRestoreAsync(BackupGroup source, RestoreRun run)
    {
        RequireNoPartition(run);
        var target = client();
        return run.PlanUploadsAsync(source, _ => target);
    }
}
