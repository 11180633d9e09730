using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Storage.Files;

/// <summary>Builds HOCON fragments for plugin configuration.</summary>
internal static class PluginHocon
{
    /// <summary>Returns the assembly-qualified name by which Akka.NET loads a type.</summary>
    public static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    /// <summary>Returns HOCON that runs a plugin on a dedicated thread.</summary>
    public static string DedicatedThread(string pluginId) => $$"""
        plugin-dispatcher = "{{pluginId}}.dispatcher"
        dispatcher {
          type = Dispatcher
          executor = "{{NameOf(typeof(DedicatedThreadsExecutor))}}"
        }
        """;

    /// <summary>
    /// Returns HOCON that runs a plugin on the shared dispatcher of its kind, <c>journal</c> or <c>snapshot</c>.
    /// </summary>
    public static string SharedThreads(string kind) => $"plugin-dispatcher = raft-shared-storage.{kind}-dispatcher";
}
