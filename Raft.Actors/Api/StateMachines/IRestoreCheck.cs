namespace Raft;

/// <summary>
/// Lets one of the library's own state machines report whether this release could use a state that is being restored. It is
/// called only for an operator's restore, before that is committed. A snapshot of the replica's own group is not checked this
/// way, because the replica must load it in any case.
/// </summary>
internal interface IRestoreCheck
{
    /// <summary>Once all blocks are added, returns why this release cannot use the state; null if it can.</summary>
    string? FindConflict();

    /// <summary>Returns why a deploy of this release would be refused on a state without a conflict; null if not.</summary>
    string? FindDoubt();
}
