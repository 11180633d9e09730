using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Exporting;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups;

/// <summary>One backup in progress: writes its parts, reports its progress, and retries failed exports.</summary>
internal sealed class BackupRun(
    BackupWriter backup, BackupOptions options, int groups, TimeProvider time, CancellationToken cancellationToken)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(250);

    private int _position = -1;

    // The share of the current group that has been written, from 0 to 1.
    private double _fraction;
    private string _stateMachine = string.Empty;
    private string? _unconfirmed;
    private bool _hasRetriedConfirmation;
    private int _lastNumber;
    private long _reportedAt;

    public CancellationToken CancellationToken => cancellationToken;

    /// <summary>The name of the group that is being written.</summary>
    public string Group { get; set; } = string.Empty;

    /// <summary>The replicas whose state machines threw while they wrote their states. They are not asked again.</summary>
    public Dictionary<(string Group, ServerId Server), StateMachineFailed> Unstorable { get; } = [];

    /// <summary>The part that is being written, with the size and checksum of its blocks so far.</summary>
    public BackupPart Current { get; private set; } = new(0, 0, 0, 0, 0);

    /// <summary>Estimates the current group's progress from a total that may be too low, or 0 if it is unknown.</summary>
    public void Estimate(long done, long total) => _fraction = total == 0 ? 0 : Math.Min(0.99, (double)done / total);

    /// <summary>Writes one group.</summary>
    public async Task<BackupGroup> WriteAsync(GroupBackup group)
    {
        _position++;
        Group = group.Name;
        _fraction = 0;
        await ReportAsync(group.Name).ConfigureAwait(false);
        await group.WriteAsync(this).ConfigureAwait(false);
        var identity = string.Empty;
        await RetryAsync(async _ => identity = await group.GetIdentityAsync(cancellationToken).ConfigureAwait(false))
            .ConfigureAwait(false);
        return new BackupGroup(group.Name, Current)
        {
            Identity = identity,
            StateMachine = _stateMachine,
            Unconfirmed = _unconfirmed,
        };
    }

    /// <summary>Returns the leader's commit index; null if there is no leader, and the options allow a stale state.</summary>
    public async Task<LeaderVerified?> VerifyLeaderAsync(RaftClient client)
    {
        try
        {
            var timeout = options.AllowsStale ? LeaderTimeout : client.Settings.Timeout;
            return await client.RequestAsync<LeaderVerified>(new VerifyLeader(), timeout, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (RaftRequestException failure) when (options.AllowsStale && !failure.IsPermanent)
        {
            await ReportAsync($"{client.Settings.Group} has no leader").ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>Begins a part, and abandons the previous one unless it was completed.</summary>
    public ValueTask BeginPartAsync(StateExport export)
    {
        Current = new BackupPart(++_lastNumber, export.Index, export.Version, 0, 0)
        {
            IsStale = export.IsStale,
            LogTime = export.LogTime,
            Level = export.Level,
        };
        _stateMachine = export.StateMachine;
        return backup.WriteAsync(RecordKind.Part, default, cancellationToken);
    }

    public async ValueTask WriteBlockAsync(ReadOnlyMemory<byte> block)
    {
        var digest = Current.Digest.Add(block.Span);
        Current = Current with { Bytes = digest.Bytes, Checksum = digest.Checksum };
        await backup.WriteAsync(RecordKind.Block, block, cancellationToken).ConfigureAwait(false);
        if (time.GetElapsedTime(_reportedAt) >= ReportInterval)
        {
            await ReportAsync(Group).ConfigureAwait(false);
        }
    }

    /// <summary>Waits for the replicas' verdict on an export, and keeps its part for the manifest.</summary>
    /// <exception cref="RaftRequestException">The export must be repeated on another replica.</exception>
    public async Task CompleteAsync(StateExport export, BackupPart part)
    {
        var (verdict, reason) = await export.Confirmation.WaitAsync(cancellationToken).ConfigureAwait(false);

        // A replica that has just restarted reports no hash, so a second attempt often finds a majority.
        var mayFindMajority = verdict == CopyVerdict.NoMajority && !export.IsStale && !_hasRetriedConfirmation;
        if (verdict == CopyVerdict.Outvoted || mayFindMajority)
        {
            _hasRetriedConfirmation = verdict == CopyVerdict.NoMajority;
            throw new RaftRequestException(new SnapshotNotFound(reason));
        }

        _hasRetriedConfirmation = false;
        _unconfirmed = verdict == CopyVerdict.Confirmed ? null : reason;
        Current = part;
    }

    /// <summary>Repeats an attempt until it succeeds, or has failed for the retry timeout.</summary>
    /// <param name="attempt">Receives the number of earlier attempts, and throws <see cref="RaftRequestException"/>.</param>
    /// <exception cref="BackupException">The attempts have failed.</exception>
    public async Task RetryAsync(Func<int, Task> attempt)
    {
        long? failingSince = null;
        for (var attempts = 0; ; attempts++)
        {
            try
            {
                await attempt(attempts).ConfigureAwait(false);
                return;
            }
            catch (RaftRequestException failure)
            {
                failingSince ??= time.GetTimestamp();
                if (failure.IsPermanent || time.GetElapsedTime(failingSince.Value) >= options.RetryTimeout)
                {
                    var advice = options.AllowsStale || failure.IsPermanent
                        ? string.Empty
                        : ". To read a group that has no leader, add --stale";
                    throw new BackupException(
                        $"failed to back up group '{Group}': {failure.Message}. To leave a group out, name the others{advice} "
                        + "(docs/operations/backup.md)",
                        cause: failure);
                }

                await ReportAsync($"{Group}: {failure.Message}").ConfigureAwait(false);
                await time.DelayAsync(RetryDelay, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private ValueTask ReportAsync(string activity)
    {
        _reportedAt = time.GetTimestamp();
        var progress = new BackupProgress(activity, backup.Bytes, (_position + _fraction) / groups);
        options.Progress?.Report(progress);
        return backup.WriteAsync(RecordKind.Progress, BackupFormat.Write(progress), cancellationToken);
    }
}
