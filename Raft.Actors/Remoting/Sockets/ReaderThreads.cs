namespace Raft.Actors.Remoting.Sockets;

/// <summary>
/// The threads that read connections. Others open a connection to send over it, so a thread for each such connection costs
/// little, and the kernel wakes it when something comes. .NET's thread pool reads the rest; there, each arrival wakes the pool's
/// event loop and then one of its threads, which looks for more work for a while before it sleeps again.
/// </summary>
/// <param name="most">There are at most so many.</param>
internal sealed class ReaderThreads(int most)
{
    /// <summary>A connection on which nothing comes for so long gives its thread back.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>One that has not finished Akka.Remote's handshake keeps its thread for so long.</summary>
    public static readonly TimeSpan PatienceWithStrangers = TimeSpan.FromSeconds(1);

    private int _count;

    /// <summary>Has a thread of its own do some work, if there may be another one.</summary>
    /// <param name="name">The thread's name.</param>
    /// <param name="work">The work.</param>
    /// <param name="isReplacement">Whether it takes the place of one that is blocked, and ends when it goes on.</param>
    public bool TryStart(string name, Action work, bool isReplacement)
    {
        if (Interlocked.Increment(ref _count) > most && !isReplacement)
        {
            Interlocked.Decrement(ref _count);
            return false;
        }

        try
        {
            new Thread(() =>
            {
                work();
                Interlocked.Decrement(ref _count);
            })
            {
                IsBackground = true,
                Name = name,
            }.Start();
            return true;
        }
        catch (OutOfMemoryException)
        {
            // So the runtime says that the system gives it no thread.
            Interlocked.Decrement(ref _count);
            return false;
        }
    }
}
