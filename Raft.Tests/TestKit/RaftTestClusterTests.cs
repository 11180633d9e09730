using Microsoft.Extensions.Logging.Abstractions;
using Raft.TestKit;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.TestKit;

public sealed class RaftTestClusterTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Isolated_process_commits_nothing_until_it_is_healed()
    {
        await using var cluster = RaftTestCluster.Start(
            3, static raft => raft.AddGroup<Shelf>("shelf"), NullLoggerFactory.Instance);
        for (var process = 0; process < 3; process++)
        {
            var item = $"item{process}";
            var isolated = cluster[process].GetClient("shelf");
            Assert.Equal(1, await isolated.ApplyAsync(new Shelf.Add(item, 1), Timeout));

            await cluster.IsolateAsync(process);
            await Assert.ThrowsAsync<RaftRequestException>(
                () => isolated.ApplyAsync(new Shelf.Add("doubtful", 1), TimeSpan.FromSeconds(2)));
            Assert.Equal(3, await cluster[(process + 1) % 3].GetClient("shelf").ApplyAsync(new Shelf.Add(item, 2), Timeout));

            await cluster.HealAsync();
            Assert.Equal(3, await isolated.ReadAsync(new Shelf.Count(item), timeout: Timeout));
        }
    }
}
