namespace Raft.Actors.StateMachine;

/// <summary>
/// An optional interface for a state machine that needs to know the log index of a restored state, for example because it
/// publishes its changes to watchers.
/// </summary>
public interface IRestoreObserver
{
    /// <summary>
    /// Called after the state was replaced by a snapshot or a manual restore: after
    /// <see cref="IStateMachineRestore.Complete"/> and before the next command.
    /// </summary>
    /// <param name="index">
    /// The index of the last entry that the restored state includes. The state machine may not have seen the commands up to
    /// this index.
    /// </param>
    void OnRestored(long index);

    /// <summary>
    /// Called when the restored state was imported by a manual restore, and so comes from an earlier time or another group.
    /// Called before <see cref="OnRestored"/>, at the same log index on every server.
    /// </summary>
    /// <param name="timestamp">The time of the import by the leader's clock, in milliseconds since the Unix epoch.</param>
    /// <remarks>
    /// Numbers issued since the snapshot was taken, such as fencing tokens, may be higher than those in the imported state.
    /// If they must never repeat, continue from a value derived from <paramref name="timestamp"/>.
    /// </remarks>
    void OnImported(long timestamp)
    {
    }
}
