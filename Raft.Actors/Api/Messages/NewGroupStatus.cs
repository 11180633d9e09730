using MessagePack;

namespace Raft.Messages;

/// <summary>A server's part in a new group that waits for an operator.</summary>
/// <param name="NeedsInit">Whether the server requires <c>init</c>, even if no log archive has a predecessor.</param>
/// <param name="Directory">The server's directory; null if its journal is elsewhere.</param>
/// <param name="EphemeralKind">The kind of storage that ends with its container or machine; otherwise null.</param>
internal sealed record NewGroupStatus(bool NeedsInit, string? Directory, string? EphemeralKind)
{
    /// <summary>Whether the server has run a group of this name before, whose data it did not find when it started.</summary>
    [Key(3)] public bool IsMissing { get; init; }

    /// <summary>The ids of the group's other servers whose journals are in the same tables of PostgreSQL.</summary>
    [Key(4)] public ImmutableArray<string> Sharers { get; init; } = [];

    /// <summary>Says why a group waits, and what to do.</summary>
    public string Describe(ServerId server) => "the group is new and empty, and refuses requests. "
        + (IsMissing ? $"Server {server} has run it before, so its data is missing: check " : "If it should have data, check ")
        + (Directory is null ? "the servers' database" : $"the servers' directories ({server} uses {Directory})")
        + ", or restore it. Otherwise run 'raftctl init' (docs/operations/deployment.md, New cluster)";
}
