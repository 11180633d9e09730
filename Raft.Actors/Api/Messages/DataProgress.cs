namespace Raft.Messages;

/// <summary>The work with which a release takes over the data of a typed state machine (docs/guide/releases.md).</summary>
public enum DataActivity
{
    /// <summary>This server checks that its release can use all rows, timers and messages.</summary>
    Check,

    /// <summary>The leader stores the entries of new or changed indexes, or deletes those of removed ones.</summary>
    IndexBuild,

    /// <summary>The leader converts the stored rows of a table.</summary>
    Migration,
}

/// <summary>The progress of a <see cref="DataActivity"/>, as one server sees it.</summary>
/// <param name="Activity">The kind of work.</param>
/// <param name="Table">The table's name; null for a check, which covers all tables.</param>
/// <param name="Rows">The approximate number of rows that are done.</param>
/// <param name="TotalRows">The number of rows, which changes as commands add and remove some.</param>
public sealed record DataProgress(DataActivity Activity, string? Table, long Rows, long TotalRows)
{
    /// <summary>Describes the progress for an operator, such as <c>migrating Orders (120 of 500 rows)</c>.</summary>
    public override string ToString()
    {
        var work = Activity switch
        {
            DataActivity.Check => "checking the data",
            DataActivity.IndexBuild => $"building the indexes of {Table}",
            _ => $"migrating {Table}",
        };
        return $"{work} ({Rows} of {TotalRows} rows)";
    }
}
