namespace Raft.Messages;

/// <summary>
/// Identifies the history behind a read or a watch. A group that is lost and bootstrapped again reuses its indexes, possibly
/// between two requests and at the same addresses, so each response names its source.
/// </summary>
/// <param name="Group">The identity of the responding server's group; none if it has applied nothing yet.</param>
/// <param name="Partition">The partition that served a slot's request. The router adds it, so it is not serialized.</param>
/// <param name="Map">The identity of the router's partition map; not serialized either.</param>
internal readonly record struct ChangeSource(GroupIdentity Group, int Partition = 0, string? Map = null)
{
    /// <summary>Whether an index from an earlier source is valid in this one.</summary>
    public bool Continues(ChangeSource earlier)
    {
        if (Group.IsNone || earlier.Group.IsNone || Group == earlier.Group)
        {
            return true;
        }

        // A slot keeps its indexes when it moves to another partition of the same map.
        return Partition != earlier.Partition && Map == earlier.Map;
    }
}
