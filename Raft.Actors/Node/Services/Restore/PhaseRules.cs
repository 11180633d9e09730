using static Raft.Messages.GroupPhase;

namespace Raft.Actors.Node.Services.Restore;

/// <summary>What a client or an operator may ask of a group.</summary>
internal enum GroupAction
{
    /// <summary>A read, a watch or a backup.</summary>
    Read,

    /// <summary>A command, also one that the state machine has scheduled for itself.</summary>
    Write,

    /// <summary>Lets the group serve empty. A group that already serves stays as it is.</summary>
    Init,

    /// <summary>Begins, continues or cancels an upload, which changes no state.</summary>
    Upload,

    /// <summary>Completes a restore that began while the group waited, and so has saved nothing.</summary>
    Fill,

    /// <summary>Completes a restore that began while the group served, such as one that undoes another.</summary>
    Replace,
}

/// <summary>
/// Says what may happen to a group in each phase (docs/internals/recovery.md, Phases). The leader asks in the turn in which it
/// appends the change, because another operator may have changed the phase since the request was sent.
/// </summary>
/// <remarks>
/// A group in any of these phases has a leader. Before that, <see cref="InitRule"/> decides whether a new or added group begins
/// by waiting. A forced recovery is only for a group that has lost its quorum, and keeps a waiting group waiting.
/// </remarks>
internal static class PhaseRules
{
    public const string Waits =
        "the group is new, and waits until you restore it or run 'raftctl init'; see 'raftctl status' "
        + "(docs/operations/deployment.md, New cluster). If the application cannot start without its data, start it with "
        + "Raft__Rescue=true first";

    public const string IsPaused =
        "a restore has paused the writes, while it saves the state that it replaces. Wait for it, or end it with 'raftctl backup "
        + "cancel-restore'";

    public const string IsBeingFilled =
        "a backup is being restored into the group, which serves once that has ended. If the restore was interrupted, run it "
        + "again, or run 'raftctl backup cancel-restore'";

    private const string NoLongerWaits =
        "the group no longer waits, because another restore or 'raftctl init' has opened it meanwhile, and its new writes "
        + "would be lost. See 'raftctl status'";

    /// <summary>Returns why a phase does not allow an action; null if it does.</summary>
    public static string? FindRefusal(GroupPhase phase, GroupAction action) => (phase, action) switch
    {
        (Waiting or FirstRestore, GroupAction.Read or GroupAction.Write) => Waits,
        (Paused, GroupAction.Write) => IsPaused,
        (FirstRestore, GroupAction.Init) => IsBeingFilled,
        (Serving or Restoring or Paused, GroupAction.Fill) => NoLongerWaits,
        _ => null,
    };

    /// <summary>Returns a group's phase. Only the leader knows of a pause.</summary>
    /// <param name="configuration">The latest configuration.</param>
    /// <param name="upload">The upload that the state machine has applied; null if there is none.</param>
    /// <param name="pausedFor">The restore for which the leader holds the writes; 0 if there is none.</param>
    public static GroupPhase PhaseOf(Configuration configuration, RestoreStatus? upload, long pausedFor = 0) =>
        (configuration.IsWaiting, upload) switch
        {
            (true, null) => Waiting,
            (true, _) => FirstRestore,
            (false, null) => Serving,
            _ => upload.RestoreId == pausedFor ? Paused : Restoring,
        };

    /// <summary>Returns whether the leader may append the last step of a restore.</summary>
    /// <param name="phase">The group's phase.</param>
    /// <param name="request">The step, with what its sender has assumed.</param>
    /// <param name="lastWrite">The leader's term, and the index of its last entry that may have changed the state.</param>
    public static bool MayComplete(GroupPhase phase, CompleteRestore request, SavedIndex lastWrite) =>
        FindRefusal(phase, request.IsForWaitingGroup ? GroupAction.Fill : GroupAction.Replace) is null
        && (request.Saved is not { } saved || saved.Covers(lastWrite))
        && (!request.IsUnpaused || request.IsForWaitingGroup || lastWrite.Index < request.RestoreId);
}
