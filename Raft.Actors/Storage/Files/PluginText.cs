namespace Raft.Actors.Storage.Files;

/// <summary>Helps to write the settings of plugins.</summary>
internal static class PluginText
{
    /// <summary>A class as Akka.NET finds it by name.</summary>
    public static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    /// <summary>A text as it stands between the quotes of a HOCON string.</summary>
    public static string Quoted(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);
}
