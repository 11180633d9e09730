using Raft.TestKit;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Documentation.CounterExample;

namespace Raft.Tests.Documentation;

/// <summary>The README's test. <c>ReadmeTests</c> checks that it matches the README.</summary>
public static class PartitionExample
{
    [Trait("Category", LongTest.Category)]
    // README.md: partition test
    public sealed class CounterTests() : Akka.TestKit.Xunit2.TestKit("akka.test.single-expect-default = 30s")
    {
        [Fact]
        public async Task Only_the_majority_commits()
        {
            await using var cluster = RaftTestCluster.Start(3, raft => raft.AddGroup<Counter>("counter"));
            var minority = cluster["n1"].GetClient("counter").Actor;
            var majority = cluster["n2"].GetClient("counter").Actor;
            await cluster.WaitForAgreementAsync();

            await cluster.IsolateAsync("n1");
            minority.Tell(new Apply(new Add(1)), TestActor);
            await ExpectMsgAsync<RaftFailure>();
            majority.Tell(new Apply(new Add(10)), TestActor);
            await ExpectMsgAsync<Applied>();

            await cluster.HealAsync();
            minority.Tell(new Read(new GetTotal()), TestActor);
            await ExpectMsgAsync<ReadResult>(read => read.Result is 10L);
        }
    }

    // README.md: end
}
