namespace Raft.Actors.Storage.Restore;

/// <summary>The bytes of a manual restore that a replica has received. They are committed, so it cannot decline them.</summary>
internal interface IUpload : IDisposable
{
    long Length { get; }

    uint Checksum { get; }

    void Append(ReadOnlySpan<byte> chunk);

    /// <summary>Returns a view of the bytes so far, which outlives this instance. It throws at its end after damage.</summary>
    IStateMachineSnapshot TakeSnapshot();
}
