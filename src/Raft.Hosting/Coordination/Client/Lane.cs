namespace Raft.Coordination.Client;

/// <summary>One coordinator, and this process's present life as an owner there.</summary>
internal sealed class Lane(ICoordinationGroup group) : IDisposable
{
    public ICoordinationGroup Group => group;

    /// <summary>One caller at a time begins a life.</summary>
    public SemaphoreSlim Beginning { get; } = new(1);

    public OwnerLife? Life { get; set; }

    public void Dispose() => Beginning.Dispose();
}
