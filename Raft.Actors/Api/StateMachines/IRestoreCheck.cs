namespace Raft;

/// <summary>
/// A restore of the library that can tell whether this release could use the restored state. A replica must load any snapshot of
/// its own group, so only an operator's restore asks, before it is committed.
/// </summary>
internal interface IRestoreCheck
{
    /// <summary>Once all blocks are added, returns why this release cannot use the state; null if it can.</summary>
    string? FindConflict();
}
