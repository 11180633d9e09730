namespace Raft.Messages;

/// <summary>
/// The kind of state that a group replicates. The group that holds a partition map is named after the partitioned state, so
/// the name alone does not distinguish it from an ordinary group. Servers of different kinds must not form one group, because
/// each would acknowledge commands that only the other can apply. The numeric values are part of the wire format.
/// </summary>
internal enum GroupKind : byte
{
    /// <summary>A group that replicates an application's state machine, or one partition of a partitioned state.</summary>
    Ordinary = 0,

    /// <summary>A group that replicates the partition map of a state whose partitions can split and merge.</summary>
    Map = 1,

    /// <summary>A group that replicates the partition map of a state with fixed partitions.</summary>
    FixedMap = 2,
}

/// <summary>Describes group kinds in errors and log messages.</summary>
internal static class GroupKinds
{
    public static string Describe(this GroupKind kind) => kind switch
    {
        GroupKind.Ordinary => "an unpartitioned group",
        GroupKind.Map => "the map of a partitioned state",
        GroupKind.FixedMap => "the map of fixed partitions",
        _ => $"a group of unknown kind {(int)kind}",
    };
}
