using Raft.Actors.Node;

namespace Raft.Tests.Infrastructure;

/// <summary>The kind of clock on which a test's group runs.</summary>
public enum TestTime
{
    /// <summary>Single-threaded simulated time, in which waits take no real time. See <see cref="VirtualTime"/>.</summary>
    Virtual,

    /// <summary>
    /// Akka's TestKit with real threads, for tests that block, race or use tasks. See <see cref="RealTime"/>.
    /// </summary>
    Real,
}

/// <summary>An actor system with methods that wait for its actors. Every wait fails after its timeout.</summary>
internal interface ITestTime : IDisposable
{
    ActorSystem Sys { get; }

    /// <summary>Adapts a node's environment to this kind of clock.</summary>
    RaftEnvironment Adapt(RaftEnvironment environment);

    /// <summary>Waits for a task that an actor completes.</summary>
    Task<T> Await<T>(Task<T> task, TimeSpan timeout);

    /// <summary>Retries an assertion at an interval until it passes.</summary>
    Task Eventually(Func<Task> assertion, TimeSpan timeout, TimeSpan interval);
}
