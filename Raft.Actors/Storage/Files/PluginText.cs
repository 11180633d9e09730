using Raft.Actors.Dispatch;

namespace Raft.Actors.Storage.Files;

/// <summary>Helps to write the settings of plugins.</summary>
internal static class PluginText
{
    /// <summary>A class as Akka.NET finds it by name.</summary>
    public static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    /// <summary>Runs a plugin on a thread of its own, with these settings of <c>dedicated-threads</c>.</summary>
    public static string OwnThread(string pluginId, string settings) => $$"""
        plugin-dispatcher = "{{pluginId}}.dispatcher"
        dispatcher {
          type = Dispatcher
          executor = "{{NameOf(typeof(DedicatedThreadsExecutor))}}"
          dedicated-threads { {{settings}} }
          throughput = 1
        }
        """;

    /// <summary>Runs a plugin on the threads that all of its kind share: journal or snapshot.</summary>
    public static string SharedThreads(string kind) => $"plugin-dispatcher = raft-shared-storage.{kind}-dispatcher";
}
