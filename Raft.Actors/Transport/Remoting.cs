using Raft.Actors.Transport.Classic;

namespace Raft.Actors.Transport;

/// <summary>Selects an actor system's <see cref="IRemoting"/>. Only classic remoting is supported so far.</summary>
internal static class Remoting
{
    public static IRemoting Of(ActorSystem system) => ClassicRemoting.Of(system);
}
