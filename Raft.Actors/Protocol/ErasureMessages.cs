using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>
/// Makes one server take the next step in removing from its files all data that was deleted up to a log index. Repeat it until
/// the <see cref="ErasureProgress"/> has nothing pending. A server that can never finish responds with
/// <see cref="InvalidRequest"/>.
/// </summary>
internal sealed record EraseDeleted(long Index) : IRaftRequest
{
    /// <summary>The server that is meant. Another one may have taken over its address.</summary>
    [Key(1)] public ServerId Server { get; init; }

    /// <summary>The identity of that server's group.</summary>
    [Key(2)] public GroupIdentity Group { get; init; }
}

/// <summary>The response to <see cref="EraseDeleted"/>.</summary>
/// <param name="Pending">What the server is waiting for; null if it is done.</param>
internal sealed record ErasureProgress(string? Pending) : IRaftReply
{
    public const string AwaitsArchive = "it is waiting until the log archive has the entries that it will delete; see its status";

    /// <summary>Whether it waits for the end of a restore, whose upload may hold deleted data.</summary>
    [Key(1)] public bool AwaitsRestore { get; init; }
}

/// <summary>
/// Makes all replicas drop the results that sessions retain from entries up to a log index. Those commands are still
/// deduplicated, and a retry gets <see cref="ResultNotRetained"/>. The response is <see cref="Applied"/>.
/// </summary>
internal sealed record EraseResults(long Index) : GroupBoundRequest;
