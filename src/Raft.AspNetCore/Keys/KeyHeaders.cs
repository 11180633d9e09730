namespace Raft.AspNetCore.Keys;

/// <summary>The response headers of the key endpoints.</summary>
internal static class KeyHeaders
{
    /// <summary>The key's version, which is the revision of its last write.</summary>
    public const string Revision = "X-Raft-Revision";

    /// <summary>The applied revision of the replica that served the read.</summary>
    public const string AppliedRevision = "X-Raft-Applied-Revision";

    /// <summary>The maximum staleness of the result in milliseconds, sent with <c>consistency=bounded</c>.</summary>
    public const string Staleness = "X-Raft-Staleness-Ms";

    /// <summary>The milliseconds that a key has left. A permanent key has none.</summary>
    public const string TimeToLive = "X-Raft-TTL-Ms";
}
