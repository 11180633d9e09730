using Akka.Actor;
using Raft.AspNetCore.Dashboard;

namespace Raft.Host.Http;

/// <summary>A group that the HTTP API serves.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="Raft">The actor that <see cref="RaftExtension.Start"/> returned.</param>
/// <param name="Feed">The change feed for watchers, or null for a lock group, which has no keys.</param>
internal sealed record ServedGroup(string Name, IActorRef Raft, ChangeFeed? Feed)
{
    /// <summary>The <see cref="HistoryActor"/> that records the group's events for the dashboard.</summary>
    public IActorRef History { get; init; } = ActorRefs.Nobody;

    /// <summary>The time after which an idle client session expires (<c>raft.sessions.timeout</c>).</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromMinutes(10);
}
