namespace Raft.Actors.Model;

/// <summary>
/// What a group holds. A partitioned state's map has the state's name, as an ordinary group would. Servers of two kinds must
/// not form one group: each would confirm commands that only the other applies. The numbers are on the wire.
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

/// <summary>The kinds in errors and logs.</summary>
internal static class GroupKinds
{
    public static string InWords(this GroupKind kind) => kind switch
    {
        GroupKind.Ordinary => "a group without partitions",
        GroupKind.Map => "the map of a partitioned state",
        GroupKind.FixedMap => "the map of fixed partitions",
        _ => $"a group of the unknown kind {(int)kind}",
    };
}
