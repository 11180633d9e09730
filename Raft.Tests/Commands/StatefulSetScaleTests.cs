using System.Net;
using Raft.Commands;

namespace Raft.Tests.Commands;

/// <summary>Tests how a stopping pod tells a restart from a scale-down and from an uninstallation.</summary>
public sealed class StatefulSetScaleTests
{
    [Fact]
    public async Task Failed_requests_are_retried()
    {
        var scale = Responding(hasName: true, (HttpStatusCode.BadGateway, null), (HttpStatusCode.OK, 3));

        Assert.Equal(3, await scale.ReadAsync(TimeSpan.FromMinutes(1), default));
    }

    [Theory]
    [InlineData(HttpStatusCode.OK, true)]
    [InlineData(HttpStatusCode.NotFound, false)]
    [InlineData(HttpStatusCode.Unauthorized, false)]
    [InlineData(HttpStatusCode.Forbidden, false)]
    public Task Scaling_to_zero_and_uninstalling_end_the_wait(HttpStatusCode status, bool hasName) =>
        Responding(hasName, (HttpStatusCode.OK, 3), (status, null)).WaitForZeroAsync(default);

    [Theory]
    [InlineData(HttpStatusCode.Forbidden)]
    [InlineData(HttpStatusCode.NotFound)]
    public async Task Missing_permission_or_StatefulSet_alone_is_an_error_that_names_the_remedy(HttpStatusCode status)
    {
        var scale = Responding(hasName: true, (status, null));

        var failure = await Assert.ThrowsAsync<HttpRequestException>(() => scale.ReadAsync(TimeSpan.Zero, default));

        Assert.Matches($"{(int)status}.*raftctl member remove", failure.Message);
    }

    // A request beyond the given responses throws. Kubernetes omits a number of replicas that is zero.
    private static StatefulSetScale Responding(bool hasName, params (HttpStatusCode Status, int? Replicas)[] responses)
    {
        var remaining = new Queue<(HttpStatusCode Status, int? Replicas)>(responses);
        return new StatefulSetScale(_ => Task.FromResult(Next()), _ => Task.FromResult(hasName), TimeSpan.Zero);

        HttpResponseMessage Next()
        {
            var (status, replicas) = remaining.Dequeue();
            var field = replicas is null ? string.Empty : $"\"replicas\": {replicas}";
            return new HttpResponseMessage(status) { Content = new StringContent($$"""{ "spec": { {{field}} } }""") };
        }
    }
}
