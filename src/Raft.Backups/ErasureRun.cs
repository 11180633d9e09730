using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;

namespace Raft.Backups;

/// <summary>Drives every replica of a group through its erasure, and succeeds only if all of them finish.</summary>
/// <param name="timeout">The time limit for each replica.</param>
/// <param name="cancellationToken">Stops the run.</param>
internal sealed class ErasureRun(TimeSpan timeout, CancellationToken cancellationToken)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(3);

    // Each attempt to discard a restore is a log entry.
    private static readonly TimeSpan DiscardInterval = TimeSpan.FromSeconds(5);

    // The time for which a client may still fetch the result of a command that preceded the erasure.
    private static readonly TimeSpan ResultGracePeriod = TimeSpan.FromSeconds(15);

    public async Task RunAsync(GroupBackup group)
    {
        try
        {
            await group.RequireOwnLeaderAsync(cancellationToken).ConfigureAwait(false);
            await EraseAsync(group.Client).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is BackupException or RaftRequestException)
        {
            throw new BackupException(
                $"failed to erase the deleted data of group '{group.Name}': {failure.Message.TrimEnd('.')}. Run it again once "
                + "that is resolved",
                RaftOutcome.Unknown,
                failure);
        }
    }

    private async Task EraseAsync(RaftClient client)
    {
        // The configuration may be uncommitted. If it is still the same after the barrier, it has been committed.
        var members = await GetMembersAsync(client).ConfigureAwait(false);
        var barrier = await AskAsync<Applied>(client, new ApplyBarrier()).ConfigureAwait(false);
        var erase = new EraseDeleted(barrier.Index) { Group = members.Identity };
        await Task.WhenAll(members.Servers.Select(server => PollAsync(client, server, erase with { Server = server.Id })))
            .ConfigureAwait(false);
        if (!members.Servers.SequenceEqual((await GetMembersAsync(client).ConfigureAwait(false)).Servers))
        {
            throw new BackupException("its members changed meanwhile");
        }
    }

    private Task<Configuration> GetMembersAsync(RaftClient client) =>
        client.GetCurrentConfigurationAsync(client.Settings.Timeout, cancellationToken);

    private async Task PollAsync(RaftClient client, Server server, EraseDeleted erase)
    {
        var startedAt = client.Time.GetTimestamp();
        var areResultsErased = false;
        var nextDiscard = TimeSpan.Zero;
        while (await StepAsync(client, server, erase).ConfigureAwait(false) is { Pending: { } pending } progress)
        {
            var elapsed = client.Time.GetElapsedTime(startedAt);
            if (elapsed >= timeout)
            {
                throw new BackupException($"server {server.Id} has not finished after {timeout}: {pending}");
            }

            // An idle or crashed client would keep its last results for minutes.
            if (!areResultsErased && (elapsed >= ResultGracePeriod || elapsed >= timeout / 2))
            {
                await AskAsync<Applied>(client, new EraseResults(erase.Index)).ConfigureAwait(false);
                areResultsErased = true;
            }

            if (pending == ErasureProgress.AwaitsArchive)
            {
                await AskAsync<RaftStatus>(client, new WakeArchiver()).ConfigureAwait(false);
            }

            if (progress.AwaitsRestore && elapsed >= nextDiscard)
            {
                await DiscardIdleRestoreAsync(client).ConfigureAwait(false);
                nextDiscard = elapsed + DiscardInterval;
            }

            await Task.Delay(PollInterval, client.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Begins a restore and cancels it. Only an idle upload gives way to it, which the log decides.</summary>
    private async Task DiscardIdleRestoreAsync(RaftClient client)
    {
        try
        {
            var begun = await AskAsync<RestoreBegun>(client, new BeginRestore(1, 0) { IsDryRun = true }).ConfigureAwait(false);
            await AskAsync<RestoreCancelled>(client, new CancelRestore(begun.RestoreId)).ConfigureAwait(false);
        }
        catch (RaftRequestException refused) when (refused.Failure is RestoreRefused { IsBusy: true })
        {
            // Its client may still be at work, so the erasure goes on waiting.
        }
    }

    private async Task<ErasureProgress> StepAsync(RaftClient client, Server server, EraseDeleted erase)
    {
        try
        {
            var request = new AddressedRequest(server.Address, erase);
            return await client.Actor.AskRemoteAsync(request, AttemptTimeout, cancellationToken).ConfigureAwait(false) switch
            {
                ErasureProgress progress => progress,
                InvalidRequest refusal => throw new BackupException($"server {server.Id} refused: {refusal.Reason}"),
                var other => new((other as RaftFailure)?.Message ?? $"{other}"),
            };
        }
        catch (AskTimeoutException)
        {
            return new("it does not respond; start it, or remove it and delete its directory");
        }
    }

    private Task<T> AskAsync<T>(RaftClient client, IRaftRequest request) =>
        client.RequestAsync<T>(request, null, cancellationToken);
}
