using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Locks;

/// <summary>Tests the claim of an HTTP request. The clock stands still, so no wait ends by its timeout.</summary>
[Collection(NonParallelTests.Name)]
public sealed class RequestClaimTests : CoordinationTest
{
    [Fact]
    public async Task Waiter_is_not_passed_over_when_only_one_of_its_requests_has_ended()
    {
        var connection = Connect();
        connection.Level = GroupLevel.AbsentWaiters;
        await using var holder = ClientOf(connection, "a");
        var held = await holder.AcquireAsync("job");
        var open = RequestAsync(connection, TimeSpan.FromSeconds(5));
        await Poll.UntilPassedAsync(async () => Assert.Single((await holder.InspectAsync("job")).Waiting));

        Assert.True(Assert.IsType<Waiting>(await RequestAsync(connection, TimeSpan.Zero)).PassesOver);
        await held!.DisposeAsync();

        Assert.IsType<Granted>(await open.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    private Task<CoordinationResult> RequestAsync(Connection connection, TimeSpan maxWait) =>
        new RequestClaim(
            connection, new Acquire("job", "b", 0, true), timeToLive: 10_000,
            command => connection.ApplyAsync(command, maxWait, CancellationToken.None))
        .AcquireAsync(maxWait, Time, CancellationToken.None);
}
