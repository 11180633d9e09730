using Raft.Actors.Node;

namespace Raft.Tests.Infrastructure;

/// <summary>The time in which the group of a test runs.</summary>
public enum TestTime
{
    /// <summary>One thread, and waiting costs nothing: <see cref="VirtualTime"/>.</summary>
    Virtual,

    /// <summary>Akka's TestKit with real threads, for tests that block, race or use tasks: <see cref="RealTime"/>.</summary>
    Real,
}

/// <summary>An actor system, and the ways to wait for its actors. Each wait fails when its patience ends.</summary>
internal interface ITestTime : IDisposable
{
    ActorSystem Sys { get; }

    /// <summary>Fits a node's environment to this time.</summary>
    RaftEnvironment Adapt(RaftEnvironment environment);

    /// <summary>Waits for a task that an actor completes.</summary>
    Task<T> Await<T>(Task<T> task, TimeSpan patience);

    /// <summary>Tries an assertion at an interval until it holds.</summary>
    Task Eventually(Func<Task> assertion, TimeSpan patience, TimeSpan interval);
}
