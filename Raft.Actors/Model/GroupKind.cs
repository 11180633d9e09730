namespace Raft.Actors.Model;

/// <summary>
/// The kind of state that a group replicates. A partition map's group has the partitioned state's name, so the name alone
/// does not distinguish it from an ordinary group. Servers of different kinds must not form one group, because each would
/// acknowledge commands that only the other can apply. The numeric values are part of the wire format.
/// </summary>
internal enum GroupKind : byte
{
    /// <summary>An application's state machine, or a partition.</summary>
    Ordinary = 0,

    /// <summary>The map of partitions that split and merge.</summary>
    Map = 1,

    /// <summary>The map of fixed partitions.</summary>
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
