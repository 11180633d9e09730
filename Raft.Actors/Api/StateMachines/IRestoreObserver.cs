namespace Raft;

/// <summary>
/// An optional interface for a state machine that needs to know when its state was replaced or rewound, for example because it
/// keeps a cache, or issues numbers that must never repeat.
/// </summary>
public interface IRestoreObserver
{
    /// <summary>
    /// Called before the next command, after <see cref="IStateMachineRestore.Complete"/> has replaced the state, and after
    /// <see cref="OnEpochStarted"/>.
    /// </summary>
    /// <param name="revision">
    /// The state's <see cref="Command.Revision"/>. The state machine may not have seen the commands up to this revision.
    /// </param>
    void OnRestored(long revision)
    {
    }

    /// <summary>
    /// Called before a new group's first command, and when history was rewound by a restore or a forced recovery. Like a command,
    /// it is called at the same log index on every server and in every replay, and may change the state deterministically.
    /// </summary>
    /// <param name="epoch">The new epoch.</param>
    /// <remarks>
    /// Numbers taken from <see cref="Command.Revision"/> need no action. Advance your own counters with
    /// <see cref="Epoch.ContinueAfter"/>, and revoke whatever a client may since have given up.
    /// </remarks>
    void OnEpochStarted(Epoch epoch)
    {
    }
}
