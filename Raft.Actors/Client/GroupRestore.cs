using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Client;

/// <summary>
/// Restores the state of one Raft group in steps: check, write, prepare, and complete or cancel. Only
/// <see cref="CompleteAsync"/> changes the state. Failures are thrown as <see cref="RaftRequestException"/>.
/// </summary>
/// <param name="client">The group's client.</param>
/// <param name="blocks">The digest of the blocks that will be written.</param>
/// <param name="checks">The checks, which are shared by all groups that are restored together.</param>
/// <param name="timeout">The time limit for a step.</param>
/// <param name="cancellationToken">Interrupts the restore.</param>
internal sealed class GroupRestore(
    RaftClient client, BlockDigest blocks, RestoreChecks checks, TimeSpan timeout, CancellationToken cancellationToken)
{
    private const int MaxChunkBytes = 64 * 1024;

    // A chunk may wait for a snapshot of the whole state, and a new leader reads the whole upload before it completes it.
    private const int SlowStepFactor = 5;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(10);
    private static readonly byte[] Header = [.. SnapshotFrames.Write([], [], []).SelectMany(static frame => frame.ToArray())];

    private readonly BlockDigest _content = new BlockDigest(Header.Length, Crc32C.Of(Header)).Add(blocks);
    private readonly byte[] _prefix = new byte[SnapshotFrames.PrefixBytes];
    private int _chunkBytes = MaxChunkBytes;
    private SnapshotUpload? _upload;

    /// <inheritdoc cref="BeginRestore.LogTime"/>
    public long LogTime { get; init; }

    /// <inheritdoc cref="BeginRestore.IsDryRun" />
    public bool IsDryRun { get; init; }

    /// <summary>The leader's view of the group at <see cref="CheckAsync"/>.</summary>
    public ConfigurationInfo Target { get; private set; } = null!;

    /// <summary>Whether the group may have had data at <see cref="CheckAsync"/>.</summary>
    public bool ReplacesData { get; private set; }

    /// <summary>Whether this restore has asked for a pause of the writes, and has not ended yet.</summary>
    public bool IsPausing { get; private set; }

    /// <summary>Requires that the replicas have this state machine, unless its name is null, and room for the state.</summary>
    public async Task CheckAsync(string? stateMachine)
    {
        Target = await AskLeaderAsync().ConfigureAwait(false);
        var (limit, hasData) = await checks.RequireRoomAsync(client, new CheckRestore(_content.Bytes, stateMachine))
            .ConfigureAwait(false);
        ReplacesData = !Target.Configuration.IsWaiting && (hasData || Target.Phase is { IsUnused: false });
        _chunkBytes = Math.Min(limit, MaxChunkBytes);
    }

    /// <summary>Returns the leader's view of the group, and extends the pause of its writes if there is one.</summary>
    public Task<ConfigurationInfo> AskLeaderAsync(TimeSpan? limit = null) => client.RequestAsync<ConfigurationInfo>(
        new ChangePhase(default) { PauseFor = IsPausing ? _upload?.RestoreId ?? 0 : 0 }, limit ?? timeout, cancellationToken);

    /// <summary>Lets the leader refuse writes for <see cref="ChangePhase.PauseTimeout"/>, and returns its view.</summary>
    public Task<ConfigurationInfo> PauseAsync()
    {
        IsPausing = true;
        return AskLeaderAsync();
    }

    /// <summary>Uploads the state machine's next block.</summary>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> block)
    {
        var upload = _upload ?? await StartUploadAsync().ConfigureAwait(false);
        SnapshotFrames.WritePrefix(_prefix, SnapshotSection.StateMachine, block.Length);
        await upload.WriteAsync(_prefix).ConfigureAwait(false);
        await upload.WriteAsync(block).ConfigureAwait(false);
    }

    /// <inheritdoc cref="RestoreChecks.PrepareAsync" />
    public async Task PrepareAsync()
    {
        var upload = _upload ?? await StartUploadAsync().ConfigureAwait(false);
        if (!upload.IsComplete)
        {
            throw new InvalidDataException($"the state has fewer than the declared {_content.Bytes} bytes");
        }

        await checks.PrepareAsync(client, upload.RestoreId).ConfigureAwait(false);
    }

    /// <summary>Keeps a started upload from expiring, and throws if the group no longer has it.</summary>
    /// <remarks>A chunk beyond the end counts as activity, and is otherwise ignored.</remarks>
    public Task RenewAsync() =>
        _upload is { } upload ? SendAsync(new RestoreBlock(upload.RestoreId, _content.Bytes, new byte[1])) : Task.CompletedTask;

    /// <summary>Replaces the group's state. A group that waited at the check must still wait.</summary>
    /// <param name="isForeign"><inheritdoc cref="Epoch.IsForeign" path="/summary"/></param>
    /// <param name="saved"><inheritdoc cref="CompleteRestore.Saved" path="/summary"/></param>
    public async Task<SnapshotRestored> CompleteAsync(bool isForeign = false, SavedIndex? saved = null)
    {
        var complete = new CompleteRestore(_upload!.RestoreId)
        {
            IsForeign = isForeign,
            IsForWaitingGroup = Target.Configuration.IsWaiting,
            Saved = saved,
        };
        var restored = await client.RequestAsync<SnapshotRestored>(complete, SlowStepFactor * timeout, cancellationToken)
            .ConfigureAwait(false);
        (IsPausing, _upload) = (false, null);
        return restored;
    }

    /// <summary>Discards an upload that was not completed, also after an interruption.</summary>
    /// <returns>False if the group did not confirm it. The upload then stays in its status until it expires.</returns>
    public async Task<bool> TryCancelAsync()
    {
        try
        {
            if (_upload is { RestoreId: var id })
            {
                await client.RequestAsync<RestoreCancelled>(new CancelRestore(id), CancelTimeout, CancellationToken.None)
                    .ConfigureAwait(false);
            }

            return true;
        }
        catch (RaftRequestException)
        {
            return false;
        }
    }

    private async Task<SnapshotUpload> StartUploadAsync()
    {
        _upload = new SnapshotUpload(await BeginAsync().ConfigureAwait(false), _content.Bytes, _chunkBytes, SendAsync);
        await _upload.WriteAsync(Header).ConfigureAwait(false);
        return _upload;
    }

    private async Task<RestoreBegun> BeginAsync()
    {
        var begin = new BeginRestore(_content.Bytes, _content.Checksum) { LogTime = LogTime, IsDryRun = IsDryRun };
        var startedAt = client.Time.GetTimestamp();
        while (true)
        {
            try
            {
                return await client.RequestAsync<RestoreBegun>(begin, timeout, cancellationToken).ConfigureAwait(false);
            }
            catch (RaftRequestException refused) when (client.Time.GetElapsedTime(startedAt) < timeout
                && refused.Failure is RestoreRefused { IsBusy: true })
            {
                // The upload of a client that crashed blocks the group for a minute.
                await Task.Delay(RetryDelay, client.Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private Task<RestoreBlockAccepted> SendAsync(RestoreBlock block) =>
        client.RequestAsync<RestoreBlockAccepted>(block, SlowStepFactor * timeout, cancellationToken);
}
