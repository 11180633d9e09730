namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// Limits and starts dedicated threads for reading connections. Peers open a connection in order to send on it, so a thread
/// per inbound connection is well used, and the kernel wakes it directly when data arrives. Other connections are read on the
/// thread pool, where each arrival wakes the event loop and then a worker, which spins for a while before it sleeps again.
/// </summary>
/// <param name="maxThreads">The maximum number of threads.</param>
internal sealed class ReaderThreads(int maxThreads)
{
    /// <summary>The idle time after which a connection releases its thread.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long a connection may keep its thread without completing Akka.Remote's handshake.</summary>
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(1);

    private int _count;

    /// <summary>Runs work on a dedicated thread. Returns false if no thread is available.</summary>
    /// <param name="name">The thread's name.</param>
    /// <param name="work">The work to run.</param>
    public bool TryStart(string name, Action work)
    {
        if (Interlocked.Increment(ref _count) > maxThreads)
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
}
