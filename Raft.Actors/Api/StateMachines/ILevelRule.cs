namespace Raft;

/// <summary>
/// A built-in state machine with commands that an earlier release lacks. The leader appends one only if the group has its level.
/// A leader of that earlier release appends it as it is, so below its <see cref="Command.Level"/> the state machine must treat
/// the command exactly as that release does.
/// </summary>
internal interface ILevelRule
{
    /// <summary>
    /// Returns the level that introduced a command, which is decoded or bytes. The leader calls it on its own thread, so it must
    /// look only at its argument, and must not throw.
    /// </summary>
    int LevelOf(object command);
}
