namespace Raft.Backups;

/// <summary>Backs up a group as a snapshot of its state machine, whether that is in memory or on disk.</summary>
internal sealed class GroupBackup(ActorSystem system, string name, Func<RaftClient> client)
{
    private static readonly TimeSpan OpenPollInterval = TimeSpan.FromMilliseconds(20);

    public string Name => name;

    /// <summary>Returns whether the group has a typed state machine, and thus timers and an outbox.</summary>
    public Func<bool> IsTyped { get; init; } = static () => false;

    /// <summary>The client of the group.</summary>
    public RaftClient Client => client();

    /// <summary>Reads <see cref="BackupPart.LastOffset"/> from a snapshot's first block; null without entities.</summary>
    public Func<ReadOnlyMemory<byte>, long>? ReadLastOffset { get; init; }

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

    /// <summary>Lets the group serve if it is waiting for a restore, and returns whether it was.</summary>
    /// <exception cref="RaftRequestException">No leader has committed that in time, or the group was replaced.</exception>
    public async Task<bool> OpenAsync(GroupIdentity identity, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var time = Client.Environment.Time;
        var startedAt = time.GetTimestamp();
        for (var wasWaiting = false; time.GetElapsedTime(startedAt) < timeout; wasWaiting = true)
        {
            var info = await Client.RequestAsync<ConfigurationInfo>(new OpenGroup(identity), timeout, cancellationToken)
                .ConfigureAwait(false);
            if (info.Configuration.Identity != identity)
            {
                throw new RaftRequestException(new ConfigurationRefused("a new group has replaced it meanwhile; begin again"));
            }

            if (info is { IsCommitted: true, Configuration.IsAwaitingRestore: false })
            {
                return wasWaiting;
            }

            await time.DelayAsync(OpenPollInterval, cancellationToken).ConfigureAwait(false);
        }

        throw new RaftRequestException(
            new DeadlineExceeded(RaftOutcome.Unknown, Attempts: 1, "its leader has committed no change of the configuration"));
    }

    /// <summary>Writes the group's part.</summary>
    public Task WriteAsync(BackupRun run) => run.RetryAsync(async attempt =>
    {
        var export = await StateExport.OpenAsync(system, Client, includesSessions: false, attempt, run).ConfigureAwait(false);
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
}
