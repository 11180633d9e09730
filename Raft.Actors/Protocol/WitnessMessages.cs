using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>
/// Asks the leader to append a <i>witness entry</i>, at which every replica keeps a read-only view of its state. A backup
/// copies the state of one server, which may be damaged. The copy is <i>confirmed</i> if a majority of the voters' views have the
/// same hash as its source (docs/internals/recovery.md, Confirmation). The response is <see cref="StateWitnessed"/>.
/// </summary>
/// <param name="IncludesSessions">See <see cref="OpenExport.IncludesSessions"/>.</param>
internal sealed record WitnessState(bool IncludesSessions) : IRaftRequest
{
    /// <summary>The server that also opens an export at that index; none by default.</summary>
    public ServerId Exporter { get; init; }

    /// <inheritdoc cref="OpenExport.Export" />
    public long Export { get; init; }
}

/// <summary>The data of an <see cref="EntryKind.Witness"/> entry.</summary>
internal sealed record WitnessEntry(WitnessState Request, Configuration Configuration);

/// <summary>The entry at which the replicas keep their views, and the configuration whose majority counts.</summary>
internal sealed record StateWitnessed(long Index, long Term, Configuration Configuration) : IRaftReply;

/// <summary>
/// Asks one replica for the hash of its view at an index. The response is a <see cref="WitnessReport"/>,
/// <see cref="Unavailable"/> while the replica is behind, or <see cref="SnapshotNotFound"/> if it will report no hash.
/// </summary>
internal sealed record ReadWitness(long Index) : IRaftRequest;

/// <summary>
/// One replica's response to <see cref="ReadWitness"/>: the hash of its view, and the facts that decide whether it counts.
/// </summary>
/// <param name="Journal">The identity of the replica's journal.</param>
/// <param name="IsCopy">See <see cref="ReplicaCheck.IsCopy"/>.</param>
/// <param name="IsDisputed">Whether the last consistency check before the view found no majority.</param>
internal sealed record WitnessReport(JournalIdentity Journal, bool IsCopy, bool IsDisputed) : IRaftReply
{
    /// <summary>Whether the hash is not ready yet, so that the request must be repeated.</summary>
    [Key(3)] public bool IsHashing { get; init; }

    /// <summary>The view's hash; null if the state has no canonical form, or consistency checks are off.</summary>
    [Key(4)] public StateHash? Hash { get; init; }
}
