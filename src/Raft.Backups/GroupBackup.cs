using Raft.Actors.Common.Dispatch;

namespace Raft.Backups;

/// <summary>Backs up a group as a snapshot of its state machine, whether that is in memory or on disk.</summary>
internal sealed class GroupBackup(ActorSystem system, string name, Func<RaftClient> client)
{
    private static readonly TimeSpan StatusPollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan OwnServerTimeout = TimeSpan.FromSeconds(3);

    public string Name => name;

    /// <summary>Returns whether the group has a typed state machine, and thus timers and an outbox.</summary>
    public Func<bool> IsTyped { get; init; } = static () => false;

    /// <summary>The client of the group.</summary>
    public RaftClient Client => client();

    /// <summary>Reads <see cref="BackupPart.LastOffset"/> from a snapshot's first block; null without entities.</summary>
    public Func<ReadOnlyMemory<byte>, long>? ReadLastOffset { get; init; }

    /// <summary>Keeps the states that restores replace; null for a group that has no files, as in a test.</summary>
    public IReplacedStates? Replaced { get; init; }

    /// <summary>Returns the group's identity, from any of its servers.</summary>
    /// <exception cref="RaftRequestException">No server responded that knows it.</exception>
    public async Task<string> GetIdentityAsync(CancellationToken cancellationToken) =>
        (await GetConfigurationAsync(cancellationToken).ConfigureAwait(false)).Identity.ToString();

    /// <summary>Returns the group's configuration, from any of its servers.</summary>
    /// <exception cref="RaftRequestException">No server responded that has one.</exception>
    public async Task<Configuration> GetConfigurationAsync(CancellationToken cancellationToken)
    {
        var members = await Client.RequestAsync<ConfigurationInfo>(new GetConfiguration(), null, cancellationToken)
            .ConfigureAwait(false);
        return members.Configuration is { Identity.IsNone: false } configuration
            ? configuration
            : throw new RaftRequestException(new Unavailable($"group '{name}' has not been bootstrapped"));
    }

    /// <summary>
    /// Requires that the client reaches the leader that this process's server follows, if that server has data. The addresses in
    /// a copy of a cluster's disks lead to the original, which has the same identity but never contacts the copy.
    /// </summary>
    /// <exception cref="BackupException">The server follows another leader, or none.</exception>
    /// <exception cref="RaftRequestException">The client reaches no leader.</exception>
    public async Task RequireOwnLeaderAsync(CancellationToken cancellationToken)
    {
        var time = Client.Time;
        var startedAt = time.GetTimestamp();
        while (await AskOwnServerAsync(cancellationToken).ConfigureAwait(false) is { } response)
        {
            if (response is RaftStatus own
                && (own.Identity.IsNone || await FollowsClientsLeaderAsync(own, cancellationToken).ConfigureAwait(false)))
            {
                return;
            }

            if (time.GetElapsedTime(startedAt) >= Client.Settings.Timeout)
            {
                throw new BackupException(
                    "the contacted server does not follow the leader that responds at its members' addresses, so that may be "
                    + "another cluster's. The server is down or cut off, was removed, or runs on a copy of that cluster's disks. "
                    + "See 'raftctl status', and contact a working server of the cluster that you mean");
            }

            await time.DelayAsync(StatusPollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Discards the upload of a restore that is in progress, and returns whether there was one.</summary>
    /// <exception cref="BackupException">The group has no leader, or does not respond.</exception>
    public async Task<bool> CancelRestoreAsync(CancellationToken cancellationToken)
    {
        try
        {
            await RequireOwnLeaderAsync(cancellationToken).ConfigureAwait(false);
            if (await FindRestoreAsync(cancellationToken).ConfigureAwait(false) is not { } restore)
            {
                return false;
            }

            await Client.RequestAsync<RestoreCancelled>(new CancelRestore(restore.RestoreId), null, cancellationToken)
                .ConfigureAwait(false);
            return true;
        }
        catch (RaftRequestException failure)
        {
            throw new BackupException(
                $"failed to cancel the restore of group '{name}': {failure.Message}", RaftOutcome.Unknown, failure);
        }
    }

    /// <summary>Writes the group's part.</summary>
    public Task WriteAsync(BackupRun run) => run.RetryAsync(async attempt =>
    {
        var export = await StateExport.OpenAsync(system, Client, includesSessions: false, attempt, run).ConfigureAwait(false);
        var response = await AskOwnServerAsync(run.CancellationToken).ConfigureAwait(false);
        if (response is RaftStatus { Identity.IsNone: false } own && own.Identity != export.Group)
        {
            throw new RaftRequestException(new Unavailable("another cluster has responded at the address of one of its servers"));
        }

        var status = await export.TryAskAsync<RaftStatus>(new GetStatus(), run.CancellationToken).ConfigureAwait(false);
        await run.BeginPartAsync(export).ConfigureAwait(false);
        long? lastOffset = null;
        await foreach (var block in export.BlocksAsync(run.CancellationToken).ConfigureAwait(false))
        {
            lastOffset ??= ReadLastOffset?.Invoke(block);
            await run.WriteBlockAsync(block).ConfigureAwait(false);
            run.Estimate(run.Current.Bytes, status?.Snapshot.Size ?? 0);
        }

        await run.CompleteAsync(export, run.Current with { LastOffset = lastOffset }).ConfigureAwait(false);
    });

    private async Task<RestoreStatus?> FindRestoreAsync(CancellationToken cancellationToken)
    {
        var time = Client.Time;
        var leader = await Client.RequestAsync<LeaderVerified>(new VerifyLeader(), null, cancellationToken).ConfigureAwait(false);
        for (var startedAt = time.GetTimestamp(); time.GetElapsedTime(startedAt) < Client.Settings.Timeout;)
        {
            // Any server may respond, and one that is behind may not know of the restore.
            var status = await Client.RequestAsync<RaftStatus>(new GetStatus(), null, cancellationToken).ConfigureAwait(false);
            if (status.LastApplied >= leader.CommitIndex)
            {
                return status.Restore;
            }

            await time.DelayAsync(StatusPollInterval, cancellationToken).ConfigureAwait(false);
        }

        throw new RaftRequestException(new Unavailable($"no server has applied entry {leader.CommitIndex}; see its status"));
    }

    /// <summary>Returns whether a server that has data follows the leader that the client reaches.</summary>
    private async Task<bool> FollowsClientsLeaderAsync(RaftStatus own, CancellationToken cancellationToken)
    {
        // The first request leads the client to the leader, which then gets the second.
        var leader = await Client.RequestAsync<LeaderVerified>(new VerifyLeader(), null, cancellationToken).ConfigureAwait(false);
        var configuration = await GetConfigurationAsync(cancellationToken).ConfigureAwait(false);
        return own.Identity == configuration.Identity && own.Term == leader.Term && !own.LeaderId.IsNone;
    }

    /// <summary>Returns the status of this process's server, or a failure; null if the process has no server.</summary>
    private async Task<object?> AskOwnServerAsync(CancellationToken cancellationToken)
    {
        if (RaftExtension.Get(system).Servers.Find(started => started.Settings.Group == name) is not { } server)
        {
            return null;
        }

        try
        {
            return await server.Actor.AskRemoteAsync(new GetStatus(), OwnServerTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return new Unavailable("it does not respond");
        }
    }
}
