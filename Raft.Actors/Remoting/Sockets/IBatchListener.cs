using Akka.Remote.Transport;

namespace Raft.Actors.Remoting.Sockets;

/// <summary>
/// A listener of a <see cref="SocketConnection"/> that processes all frames from one socket read as a batch.
/// </summary>
public interface IBatchListener : IHandleEventListener
{
    /// <summary>Processes the frames that one socket read completed.</summary>
    /// <param name="notifyEach">
    /// Calls <see cref="IHandleEventListener.Notify"/> for each frame. Invoke it exactly once before returning.
    /// </param>
    /// <param name="replaceThread">
    /// Moves reading of the connection to another thread, so that the current thread may block. It may be invoked once, from
    /// any thread, after <paramref name="notifyEach"/> has returned. It is <see langword="null"/> on a thread pool thread.
    /// </param>
    /// <returns>
    /// <see langword="true"/> if the current thread should keep reading; <see langword="false"/> if
    /// <paramref name="replaceThread"/> is invoked.
    /// </returns>
    bool NotifyBatch(Action notifyEach, Action? replaceThread);
}
