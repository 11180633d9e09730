namespace Raft.Tests.Infrastructure;

/// <summary>
/// Starves the .NET thread pool until disposed. Every thread that the pool adds picks up another blocking work item, so all
/// other work stays queued.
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

    /// <summary>Waits for a duration without using the thread pool.</summary>
    public void BlockFor(TimeSpan duration) => Assert.False(_ended.Wait(duration));

    public void Dispose()
    {
        _release.Set();
        _ended.Wait();
        _release.Dispose();
        _ended.Dispose();
    }
}
