namespace Raft.Simulation.Registers;

/// <summary>A lock that a process has got.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Token">The fencing token.</param>
/// <param name="IsHeld">Whether the process still counts on it, by its own clock.</param>
/// <param name="GiveBack">Gives it back.</param>
internal sealed record TakenLock(string Name, long Token, Func<bool> IsHeld, Func<ValueTask> GiveBack) : IAsyncDisposable
{
    public ValueTask DisposeAsync() => GiveBack();
}
