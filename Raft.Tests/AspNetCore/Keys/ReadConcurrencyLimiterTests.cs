using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;

namespace Raft.Tests.AspNetCore.Keys;

/// <summary>Tests the limit on concurrent reads sent to the node.</summary>
public sealed class ReadConcurrencyLimiterTests
{
    private static readonly Deadline LongDeadline = Deadline.After(TimeSpan.FromSeconds(30));

    private readonly ReadConcurrencyLimiter _limiter = new();

    [Fact]
    public async Task Read_beyond_the_limit_waits_for_a_permit_or_fails_with_503_at_its_deadline()
    {
        var permits = new List<ReadConcurrencyLimiter.Permit>();
        for (var i = 0; i < ReadConcurrencyLimiter.MaxConcurrentReads; i++)
        {
            permits.Add(await AcquireAsync(LongDeadline));
        }

        var refused = await Assert.ThrowsAsync<RequestRefusedException>(
            async () => await AcquireAsync(Deadline.After(TimeSpan.Zero)));
        Assert.Equal(503, refused.Status);

        var next = AcquireAsync(LongDeadline).AsTask();
        Assert.False(next.IsCompleted);
        permits[0].Dispose();
        (await next).Dispose();
    }

    [Fact]
    public async Task Linearizable_reads_at_their_limit_do_not_block_stale_reads()
    {
        for (var i = 0; i < ReadConcurrencyLimiter.MaxConcurrentReads; i++)
        {
            await AcquireAsync(LongDeadline);
        }

        using var other = await _limiter.WaitAsync(ReadConsistency.Stale, Deadline.After(TimeSpan.Zero), CancellationToken.None);
    }

    private ValueTask<ReadConcurrencyLimiter.Permit> AcquireAsync(Deadline deadline) =>
        _limiter.WaitAsync(ReadConsistency.Linearizable, deadline, CancellationToken.None);
}
