using Raft.Actors.Node;
using Raft.TestKit.World;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// Runs a test group in a simulation on the test's thread, seeded by <see cref="TestSeed"/>. Actors run only while the test
/// waits, and each wait completes synchronously. Two Ask calls therefore never overlap; use Send for concurrent requests.
/// </summary>
internal sealed class VirtualTime : ITestTime
{
    /// <summary>Akka's circuit breakers use the real clock, so they must never open.</summary>
    private const string Configuration = """
        akka.persistence {
          journal-plugin-fallback.circuit-breaker { max-failures = 1000000, call-timeout = 1d }
          snapshot-store-plugin-fallback.circuit-breaker { max-failures = 1000000, call-timeout = 1d }
        }
        """;

    private readonly SimulatedWorld _world;
    private readonly SeededRandom _random;

    public VirtualTime(string plugins, ITestOutputHelper output)
    {
        _world = SimulatedClients.CreateWorld((ulong)TestSeed.Value, plugins + Configuration);
        _world.Logged = (_, line) => output.WriteLine($"{_world.Elapsed} {line.LogLevel()} {line.Message} {line.Cause}");
        _random = SeededRandom.Stream(_world.Seed, "nodes");
    }

    public ActorSystem Sys => _world.System;

    public RaftEnvironment Adapt(RaftEnvironment environment) => environment with
    {
        Seed = _random.Next(int.MaxValue),
        NewIdentity = () => new UInt128(_random.NextBits(), _random.NextBits()),
    };

    public Task<T> Await<T>(Task<T> task, TimeSpan timeout)
    {
        _world.RunUntil(_world.Elapsed + timeout, () => task.IsCompleted);
        return task.IsCompleted
            ? task
            : throw new TimeoutException($"the task did not complete within {timeout} of virtual time");
    }

    public async Task Eventually(Func<Task> assertion, TimeSpan timeout, TimeSpan interval)
    {
        var deadline = _world.Elapsed + timeout;
        while (true)
        {
            try
            {
                await assertion();
                return;
            }
            catch (Exception) when (_world.Elapsed < deadline)
            {
                _world.RunUntil(_world.Elapsed + interval);
            }
        }
    }

    /// <summary>Detaches the log, which must not outlive the test's output. The simulation has no threads to stop.</summary>
    public void Dispose() => _world.Logged = null;
}
