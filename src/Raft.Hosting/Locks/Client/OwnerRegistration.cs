namespace Raft.Locks.Client;

/// <summary>A coordination group, together with this process's current owner incarnation in it.</summary>
internal sealed class OwnerRegistration(ICoordinationGroup group) : IDisposable
{
    public ICoordinationGroup Group => group;

    /// <summary>Ensures that only one caller at a time starts a new incarnation.</summary>
    public SemaphoreSlim StartLock { get; } = new(1);

    public OwnerIncarnation? Incarnation { get; set; }

    public void Dispose() => StartLock.Dispose();
}
