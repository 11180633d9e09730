using Akka.Actor;
using Raft.Actors.Watching;
using Raft.AspNetCore.Dashboard;

namespace Raft.Host.Http;

/// <summary>A group that the HTTP front serves.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Raft">The actor that <see cref="Actors.RaftExtension.Start"/> returned.</param>
/// <param name="Feed">The changes of keys, for watchers; null: the group gives out locks and has no keys.</param>
internal sealed record ServedGroup(string Name, IActorRef Raft, ChangeFeed? Feed)
{
    /// <summary>Remembers what happens to the group, for the dashboard: a <see cref="HistoryActor"/>.</summary>
    public IActorRef History { get; init; } = ActorRefs.Nobody;

    /// <summary>How long an unused client session lives; <c>raft.sessions.timeout</c>.</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromMinutes(10);
}
