namespace Raft;

/// <summary>The checks that <see cref="RaftClient.InitializeAsync"/> may skip.</summary>
public sealed record InitOptions
{
    /// <summary>
    /// Whether to accept a server whose directory ends with its container or machine, that shares its database with another, or
    /// that does not respond and so cannot be checked; false by default.
    /// </summary>
    public bool Force { get; init; }

    /// <summary>
    /// Whether to start empty although the store has the log archive of an earlier group, or cannot be listed; false by default.
    /// That archive is kept.
    /// </summary>
    public bool IgnoreArchive { get; init; }
}
