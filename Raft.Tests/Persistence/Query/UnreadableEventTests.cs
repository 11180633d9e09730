using Akka.Persistence.Query;
using Raft.Persistence;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Query;

/// <summary>Tests a query in a group of its own, because an unreadable event would fail the queries of other tests.</summary>
public sealed class UnreadableEventTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Query_fails_on_an_event_that_cannot_be_deserialized()
    {
        using var directories = new EntityGroup(1, string.Empty);
        await directories.InitializeAsync();
        await using var group = directories;
        await group.Application.StoreUnreadableAsync("one");

        var failure = await Assert.ThrowsAnyAsync<Exception>(
            () => group.Application.ToListAsync(group.Application.Queries.CurrentAllEvents(Offset.NoOffset())));

        // Akka.Streams may wrap the exception.
        Assert.IsType<RaftPersistenceException>((failure as AggregateException)?.InnerException ?? failure);
    }
}
