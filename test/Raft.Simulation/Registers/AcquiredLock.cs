namespace Raft.Simulation.Registers;

/// <summary>A lock that a process has acquired.</summary>
/// <param name="Name">The lock's name.</param>
/// <param name="Token">The fencing token.</param>
/// <param name="IsHeld">Returns whether the process still considers the lock held, by its own clock.</param>
/// <param name="Release">Releases the lock.</param>
internal sealed record AcquiredLock(string Name, long Token, Func<bool> IsHeld, Func<ValueTask> Release) : IAsyncDisposable
{
    public ValueTask DisposeAsync() => Release();
}
