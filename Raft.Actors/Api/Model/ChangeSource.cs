namespace Raft.Messages;

/// <summary>
/// Identifies the history behind a read or a watch. A group that is lost and bootstrapped again reuses its indexes, possibly
/// between two requests and at the same addresses, so each response names its source.
/// </summary>
/// <param name="Group">The identity of the responding server's group; none if it has applied nothing yet.</param>
internal readonly record struct ChangeSource(GroupIdentity Group)
{
    /// <summary>Whether an index from an earlier source is valid in this one.</summary>
    public bool Continues(ChangeSource earlier) => Group.IsNone || earlier.Group.IsNone || Group == earlier.Group;
}
