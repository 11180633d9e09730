namespace Raft.Tests.Infrastructure;

/// <summary>
/// Keeps the threads of .NET's pool until it is disposed. Each thread that the pool adds meanwhile takes the next of these items,
/// and whatever else wants a thread stands behind them.
/// </summary>
internal sealed class BlockedPool : IDisposable
{
    private const int Blockers = 500;

    private readonly ManualResetEventSlim _release = new();
    private readonly CountdownEvent _ended = new(Blockers);

    public BlockedPool()
    {
        for (var i = 0; i < Blockers; i++)
        {
            ThreadPool.QueueUserWorkItem(_ =>
            {
                _release.Wait();
                _ended.Signal();
            });
        }
    }

    /// <summary>Lets time pass without the pool.</summary>
    public void KeepFor(TimeSpan duration) => Assert.False(_ended.Wait(duration));

    public void Dispose()
    {
        _release.Set();
        _ended.Wait();
        _release.Dispose();
        _ended.Dispose();
    }
}
