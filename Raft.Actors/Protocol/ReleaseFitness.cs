namespace Raft.Actors.Protocol;

/// <summary>How well a server's release fits the data of a typed state machine.</summary>
/// <param name="CheckedTerm">The term of an entry through which the server has checked all data; 0 while it scans.</param>
/// <param name="Findings">The number of rows, timers, messages and unique values that the release cannot use.</param>
internal readonly record struct ReleaseFitness(long CheckedTerm, long Findings)
{
    /// <summary>The findings of a release whose declared types conflict with the stored ones.</summary>
    public const long SchemaConflict = long.MaxValue;

    /// <summary>The findings of a release whose indexes or migrations do not fit into memory. That concerns all rows.</summary>
    public const long Shortage = SchemaConflict - 1;

    public bool IsChecking => CheckedTerm == 0;

    /// <summary>Returns whether the release can use all that the leaders before a term have written.</summary>
    public bool IsConfirmedIn(long term) => Findings == 0 && CheckedTerm == term;
}
