using Raft.Actors.Client;
using Raft.Actors.Node.Services.Restore;

namespace Raft.Backups;

/// <summary>
/// The last steps of one group's restore: pauses its writes, saves its state, and replaces it. The leader accepts the last step
/// only if it has appended no write after the saved state, so whatever happens in between, no acknowledged write is in neither.
/// </summary>
/// <param name="group">The backup's group.</param>
/// <param name="target">The group that it replaces.</param>
/// <param name="upload">The upload to that group, which has been checked.</param>
/// <param name="run">The restore.</param>
internal sealed class GroupReplacement(BackupGroup group, GroupBackup target, GroupRestore upload, RestoreRun run)
{
    // Each attempt after the first follows a change of the leader, or a pause that has expired.
    private const int MaxAttempts = 3;

    private const string HasData = "the group has data";

    private SavedIndex? _saved = upload.ReplacesData ? null : upload.Target.Phase?.LastWrite;

    public BackupGroup Group => group;

    public GroupRestore Upload => upload;

    public GroupIdentity Identity => upload.Target.Configuration.Identity;

    /// <summary>Whether the operator has agreed to replace data with a backup from another cluster or group.</summary>
    public bool IsNamed { get; set; }

    /// <summary>Writes a backup of the group, and returns where it is, and its index.</summary>
    public required Func<IReplacedStates, Task<(ReplacedState State, long Index)>> SaveAsync { get; init; }

    public ReplacedState? Replaced { get; private set; }

    public long ExpiredKeys { get; private set; }

    /// <summary>Whether the last step has succeeded, or may have.</summary>
    public bool MayBeReplaced { get; private set; }

    private bool WasWaiting => upload.Target.Configuration.IsWaiting;

    private IReplacedStates? States => run.Options.SavesReplacedState ? target.Replaced : null;

    private bool MayReplaceData => IsNamed || !group.IsForeign;

    /// <summary>Whether the last step must not replace a write that comes after the checks.</summary>
    private bool GuardsWrites => !WasWaiting && (States is not null || !MayReplaceData);

    /// <summary>Refuses before the upload what the last steps would refuse after it.</summary>
    /// <exception cref="BackupException">The group cannot be replaced with these options.</exception>
    public Task CheckAsync()
    {
        RequirePhase(upload.Target);
        if (upload.ReplacesData && !run.Options.IsDryRun)
        {
            RequireConsent(HasData);
        }

        RequirePause(upload.Target);
        return Task.CompletedTask;
    }

    /// <summary>Makes sure that the last step would lose nothing now. That pauses the writes, if the state is saved.</summary>
    /// <exception cref="BackupException">The group has changed since the check, or its state cannot be saved.</exception>
    public async Task SecureAsync()
    {
        for (var saves = 0; ; saves++)
        {
            await upload.RenewAsync().ConfigureAwait(false);
            var leaders = await (GuardsWrites ? upload.PauseAsync() : upload.AskLeaderAsync()).ConfigureAwait(false);
            if (leaders.Configuration.Identity != Identity)
            {
                throw new BackupException("a new group has replaced it meanwhile; begin again");
            }

            RequirePhase(leaders);
            RequirePause(leaders);
            if (!GuardsWrites || leaders.Phase is not { } phase)
            {
                _saved = null;
                return;
            }

            if (phase.IsUnused || _saved?.Covers(phase.LastWrite) == true)
            {
                _saved = phase.LastWrite;
                return;
            }

            // A new leader cannot tell whether a write has come between the blocks of the upload.
            var isUnknown = _saved is not null && _saved.Term != phase.LastWrite.Term;
            RequireConsent(isUnknown ? "its leader has changed meanwhile, so the group may have data" : HasData);
            if (saves == MaxAttempts)
            {
                throw new BackupException(
                    $"its state was saved {MaxAttempts} times, but each time its leader changed, or stopped pausing the writes. "
                    + "See 'raftctl status'");
            }

            var saving = SaveAsync(States!);
            await run.RenewDuringAsync(saving).ConfigureAwait(false);
            (Replaced, var index) = await saving.ConfigureAwait(false);
            _saved = phase.LastWrite with { Index = index };
        }
    }

    /// <summary>Replaces the state. If the leader refuses because the saved state is outdated, saves it again.</summary>
    public async Task CompleteAsync()
    {
        for (var attempt = 1; ; attempt++)
        {
            var (wasUncertain, sent) = (MayBeReplaced, _saved);
            MayBeReplaced = true;
            try
            {
                var completing = upload.CompleteAsync(group.IsForeign, sent);
                await run.RenewDuringAsync(completing, upload).ConfigureAwait(false);
                ExpiredKeys = (await completing.ConfigureAwait(false)).ExpiredKeys;
                return;
            }
            catch (RaftRequestException failed) when (failed.Failure is RestoreRefused)
            {
                MayBeReplaced = wasUncertain || failed.Outcome != RaftOutcome.NotDone;
                if (attempt == MaxAttempts)
                {
                    throw;
                }

                await SecureAsync().ConfigureAwait(false);
                if (_saved == sent)
                {
                    throw;
                }
            }
        }
    }

    /// <summary>Lets a group that has waited for its restore serve.</summary>
    public Task OpenAsync() => WasWaiting
        ? GroupInit.OpenAsync(target.Client, new(Identity) { IsRestored = true }, run.Options.RetryTimeout, run.CancellationToken)
        : Task.CompletedTask;

    /// <inheritdoc cref="IReplacedStates.DeleteExpired"/>
    public void DeleteExpired()
    {
        if (Replaced is not null)
        {
            States!.DeleteExpired();
        }
    }

    private void RequirePhase(ConfigurationInfo leaders)
    {
        var action = WasWaiting || group.IsForWaitingGroup ? GroupAction.Fill : GroupAction.Replace;
        if (PhaseRules.FindRefusal(PhaseRules.PhaseOf(leaders.Configuration, upload: null), action) is { } reason)
        {
            throw new BackupException(reason);
        }
    }

    private void RequireConsent(string cause)
    {
        if (!MayReplaceData)
        {
            throw new BackupException(
                $"{cause}, and the backup is from another cluster or group. Check that the URL names the cluster that "
                + $"you mean. To replace that data, add --replace {Identity} ({nameof(RestoreOptions.TargetIdentity)} in code)");
        }
    }

    // COMPAT(0.4.0): its leader reports no phase.
    private void RequirePause(ConfigurationInfo leaders)
    {
        if (leaders.Phase is null && !WasWaiting && States is not null)
        {
            throw new BackupException(
                "its leader runs RaftAkka 0.4.0, which cannot pause the writes while the current state is saved. Run 'raftctl "
                + "member transfer ID' with an upgraded server, or add --no-save to give that state up "
                + $"({nameof(RestoreOptions.SavesReplacedState)} = false in code)");
        }
    }
}
