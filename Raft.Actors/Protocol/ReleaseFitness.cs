namespace Raft.Actors.Protocol;

/// <summary>
/// The result of a server's data check: how much of a typed state machine's stored data the server's release cannot use. Each
/// unusable row, timer, outbox message or duplicate value of a unique index is one <i>finding</i>. Fewer is better.
/// </summary>
/// <param name="CheckedTerm">The term of an entry through which the server has checked all data; 0 while it scans.</param>
/// <param name="Findings">The number of rows, timers, messages and unique values that the release cannot use.</param>
internal readonly record struct ReleaseFitness(long CheckedTerm, long Findings)
{
    /// <summary>The value of <see cref="Findings"/> if the release's declared types conflict with the stored ones.</summary>
    public const long SchemaConflict = long.MaxValue;

    /// <summary>
    /// The value of <see cref="Findings"/> if the release's indexes or migrations do not fit into memory. That affects all rows,
    /// so it is worse than any real count.
    /// </summary>
    public const long Shortage = SchemaConflict - 1;

    public bool IsChecking => CheckedTerm == 0;

    /// <summary>Returns whether the release can use all that the leaders before a term have written.</summary>
    public bool IsConfirmedIn(long term) => Findings == 0 && CheckedTerm == term;
}
