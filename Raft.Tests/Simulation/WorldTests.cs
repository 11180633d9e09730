using Raft.TestKit.World;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Simulation;

[Trait("Category", "Simulation")]
public sealed class WorldTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Message_storm_aborts_the_run_with_an_error()
    {
        var world = new SimulatedWorld(1, new Trace(keepsText: false));
        try
        {
            world.Schedule(TimeSpan.FromMilliseconds(1), null, Double);

            var storm = Assert.Throws<InvalidOperationException>(() => world.RunUntil(TimeSpan.FromHours(1)));

            Assert.Contains("message storm", storm.Message, StringComparison.Ordinal);
        }
        finally
        {
            world.System.Terminate();
        }

        void Double()
        {
            world.Schedule(TimeSpan.FromMilliseconds(1), null, Double);
            world.Schedule(TimeSpan.FromMilliseconds(1), null, Double);
        }
    }
}
