namespace Raft.Actors.Common.Dispatch;

/// <summary>Helpers for the props of the library's actors.</summary>
internal static class PropsExtensions
{
    /// <summary>Sets the dispatcher. An empty id keeps the actor system's default dispatcher.</summary>
    public static Props On(this Props props, string dispatcher) =>
        dispatcher.Length > 0 ? props.WithDispatcher(dispatcher) : props;
}
