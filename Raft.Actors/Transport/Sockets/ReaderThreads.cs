namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// Limits and starts dedicated threads for reading connections. The kernel wakes such a thread directly when data arrives. Other
/// connections are read on the thread pool, where each arrival wakes the event loop and then a worker, and which the application
/// may block.
/// </summary>
/// <param name="maxThreads">The maximum number of threads for clients; 0 for no threads at all.</param>
internal sealed class ReaderThreads(int maxThreads)
{
    /// <summary>The additional threads for connections between servers, so that clients cannot take them all.</summary>
    public const int ReservedForServers = 64;

    /// <summary>How long a connection may keep its thread without completing Akka.Remote's handshake.</summary>
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(1);

    private int _count;

    /// <summary>Returns whether a thread is available.</summary>
    public bool HasRoom(bool isForServer) => Volatile.Read(ref _count) < LimitFor(isForServer);

    /// <summary>Runs work on a dedicated thread. Returns false if no thread is available.</summary>
    /// <param name="name">The thread's name.</param>
    /// <param name="isForServer">Whether the connection links two servers.</param>
    /// <param name="work">The work to run.</param>
    public bool TryStart(string name, bool isForServer, Action work)
    {
        if (Interlocked.Increment(ref _count) > LimitFor(isForServer))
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
            // The runtime throws this exception when the operating system cannot create a thread.
            Interlocked.Decrement(ref _count);
            return false;
        }
    }

    private int LimitFor(bool isForServer) => isForServer && maxThreads > 0 ? maxThreads + ReservedForServers : maxThreads;
}
