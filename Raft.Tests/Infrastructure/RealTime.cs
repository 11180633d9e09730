using Raft.Actors.Node;

namespace Raft.Tests.Infrastructure;

/// <summary>Runs a test group in real time on Akka's TestKit, with the production dispatchers and scheduler.</summary>
internal sealed class RealTime(string plugins, ITestOutputHelper output)
    : Akka.TestKit.Xunit2.TestKit(plugins + Configuration, "raft-test", output), ITestTime
{
    private const string Configuration = """
        akka {
          loglevel = INFO
          stdout-loglevel = OFF
          log-dead-letters = off
          scheduler.implementation = "Raft.Actors.Common.Dispatch.DedicatedThreadScheduler, Raft.Actors"
          persistence.max-concurrent-recoveries = 50
        }
        """;

    public RaftEnvironment Adapt(RaftEnvironment environment) => environment with { HasGauges = true };

    public Task<T> Await<T>(Task<T> task, TimeSpan timeout) => task.WaitAsync(timeout);

    public Task Eventually(Func<Task> assertion, TimeSpan timeout, TimeSpan interval) =>
        AwaitAssertAsync(assertion, timeout, interval);
}
