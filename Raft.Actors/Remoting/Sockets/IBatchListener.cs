using Akka.Remote.Transport;

namespace Raft.Actors.Remoting.Sockets;

/// <summary>A reader of a <see cref="SocketConnection"/> that handles in one go what has come together.</summary>
public interface IBatchListener : IHandleEventListener
{
    /// <summary>Several frames may have come.</summary>
    /// <param name="notifyOfEach">Calls <see cref="IHandleEventListener.Notify"/> for each of them. Call it once, before this
    /// returns.</param>
    /// <param name="replaceThread">Has another thread read the connection from now on, so that this one may block. Any thread may
    /// call it, once, after <paramref name="notifyOfEach"/> has returned. Null: this is a thread of .NET's pool.</param>
    /// <returns>Whether this thread goes on reading: false if <paramref name="replaceThread"/> is called.</returns>
    bool NotifyOfAll(Action notifyOfEach, Action? replaceThread);
}
