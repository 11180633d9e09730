using Akka.Configuration;
using Akka.Persistence;

namespace Raft.TestKit.World;

/// <summary>
/// The configuration of a simulation's actor system: every dispatcher, the scheduler, the journal and the logger are
/// simulated.
/// </summary>
internal static class WorldConfiguration
{
    /// <summary>
    /// The base configuration, parsed once per process because parsing HOCON costs as much as a short simulation.
    /// </summary>
    public static readonly Config Value = ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = INFO
          stdout-loglevel = INFO
          log-dead-letters = off
          log-dead-letters-during-shutdown = off
          loggers = ["{{NameOf<SimulatedLogger>()}}"]
          stdout-logger-class = "{{NameOf<SimulatedLogger>()}}"
          suppress-json-serializer-warning = on
          scheduler.implementation = "{{NameOf<SimulatedScheduler>()}}"
          coordinated-shutdown {
            run-by-clr-shutdown-hook = off, run-by-actor-system-terminate = off, terminate-actor-system = off
          }
          actor {
            default-dispatcher.type = {{Dispatcher}}
            internal-dispatcher.type = {{Dispatcher}}
            default-blocking-io-dispatcher.type = {{Dispatcher}}
            default-fork-join-dispatcher.type = {{Dispatcher}}
            task-dispatcher.type = {{Dispatcher}}
            synchronized-dispatcher.type = {{Dispatcher}}
          }
          io.pinned-dispatcher.type = {{Dispatcher}}
          persistence {
            max-concurrent-recoveries = 1000000
            dispatchers {
              default-plugin-dispatcher.type = {{Dispatcher}}
              default-replay-dispatcher.type = {{Dispatcher}}
              default-stream-dispatcher.type = {{Dispatcher}}
            }
            snapshot-store.simulated { class = "Raft.TestKit.Journal.SimulatedSnapshotStore, Raft.TestKit" }
            journal {
              plugin = "akka.persistence.journal.simulated"
              simulated { class = "Raft.TestKit.Journal.SimulatedJournal, Raft.TestKit" }
            }
          }
        }
        raft.node-dispatcher.type = {{Dispatcher}}
        raft.disk-dispatcher.type = {{Dispatcher}}
        raft.state-machine-dispatcher.type = {{Dispatcher}}
        """)
        .WithFallback(RaftSettings.DefaultConfig())
        .WithFallback(Persistence.DefaultConfig());

    /// <summary>Returns the base configuration with the application's types added to <c>raft.types</c>.</summary>
    public static Config With(IEnumerable<Type> types)
    {
        var names = string.Join(", ", types.Select(static type => $"\"{type.AssemblyQualifiedName}\""));
        return names.Length == 0 ? Value : ConfigurationFactory.ParseString($"raft.types = [{names}]").WithFallback(Value);
    }

    private static string Dispatcher => $"\"{NameOf<SimulatedDispatcherConfigurator>()}\"";

    private static string NameOf<T>() => $"{typeof(T).FullName}, {typeof(T).Assembly.GetName().Name}";
}
