namespace Raft.Tables.Schemas;

/// <summary>
/// What the partition map allows this server's release. A partition cannot judge that alone, because it has only a part of the
/// data. The server's replica manager writes it, and the replicas of typed state machines read it. Thread-safe.
/// </summary>
internal sealed class ReleaseApproval
{
    private volatile SchemaCatalog _schemas = SchemaCatalog.Empty;
    private volatile int _version;

    /// <summary>The command version up to which migrations may begin.</summary>
    public int Version => _version;

    /// <summary>The schemas of the data in all partitions.</summary>
    public SchemaCatalog Schemas => _schemas;

    public void Update(int? version, SchemaCatalog schemas)
    {
        _schemas = schemas;
        _version = version ?? int.MaxValue;
    }
}
