using System.Collections.Concurrent;
using Akka.Persistence.Query;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Query;

/// <summary>
/// Tests that live queries in a client-only process use all members of the group, not only the configured contacts.
/// </summary>
public sealed class QueryMembershipTests(EntityGroup group) : IClassFixture<EntityGroup>
{
    [Fact]
    public async Task Live_query_is_notified_by_other_members_after_its_only_contact_stops()
    {
        // A live query also polls at five times the resend-after interval. A long interval ensures that a notification, not
        // that poll, wakes the query.
        await using var reader = new Application($$"""
            {{group.ClientConfig}}
            raft { servers = [{ id = 2, address = "{{group.Addresses[2]}}" }], persistence.resend-after = 20s }
            """);
        var seen = new ConcurrentQueue<EventEnvelope>();
        var projection = reader.Queries.AllEvents(Offset.NoOffset()).RunForeach(seen.Enqueue, reader.System);
        var entity = await group.Application.StartAsync(Application.NewId());
        await entity.WriteAsync("first");
        await Poll.UntilAsync(() => seen.Count == 1 || projection.IsCompleted);

        await group[2].DisposeAsync();
        await entity.WriteAsync("second");

        await Poll.UntilAsync(() => seen.Count == 2 || projection.IsCompleted);
        Assert.Equal(["first", "second"], seen.Select(static envelope => envelope.Event));
        group.Start(2);
    }
}
