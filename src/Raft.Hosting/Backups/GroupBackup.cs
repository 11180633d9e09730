namespace Raft.Backups;

/// <summary>The steps that restore one group. Each runs for all groups before the next one does.</summary>
/// <param name="PrepareAsync">
/// Shows that the group's part, which follows the reader's position, works and fits. It changes nothing.
/// </param>
/// <param name="CompleteAsync">Replaces the state. It may read the part again, from a second reader.</param>
internal sealed record RestorePlan(Func<ArchiveReader, Task> PrepareAsync, Func<ArchiveReader, Task> CompleteAsync)
{
    /// <summary>Checks that the preparation is still valid, just before the first change.</summary>
    public required Func<Task> ConfirmAsync { get; init; }

    /// <summary>Keeps the application away from the group, before any group is replaced.</summary>
    public Func<Task> BeginAsync { get; init; } = static () => Task.CompletedTask;

    /// <summary>Lets a group that has waited for its restore serve, after all groups are replaced.</summary>
    public Func<Task> EndAsync { get; init; } = static () => Task.CompletedTask;
}

/// <summary>Backs up and restores one kind of group.</summary>
internal abstract class GroupBackup(string name, BackupGroupKind kind)
{
    private static readonly TimeSpan OpenPollInterval = TimeSpan.FromMilliseconds(20);

    public string Name => name;

    public BackupGroupKind Kind => kind;

    /// <summary>Returns whether the group has a typed state machine, and thus timers and an outbox.</summary>
    public Func<bool> IsTyped { get; init; } = static () => false;

    /// <summary>The client of the group.</summary>
    public abstract RaftClient Client { get; }

    /// <summary>The <see cref="OpenExport.Selection"/> of the group's part.</summary>
    public virtual ReadOnlyMemory<byte> Selection => default;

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

    /// <summary>Enumerates the blocks of a part, and returns what the manifest says of them beyond their size.</summary>
    public virtual async Task<(long? Events, long? LastOffset)> SummarizeAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks)
    {
        await blocks.LongCountAsync().ConfigureAwait(false);
        return default;
    }

    /// <summary>Writes the group's part.</summary>
    public abstract Task WriteAsync(BackupRun run);

    /// <summary>Checks what the manifest alone can show, without changing the group.</summary>
    /// <exception cref="BackupException">The backup does not fit the group.</exception>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    public abstract Task<RestorePlan> PlanRestoreAsync(BackupGroup source, RestoreRun run);
}
