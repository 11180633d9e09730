using System.Globalization;
using System.Text;
using Akka.Event;

namespace Raft.Hosting;

/// <summary>Assigns event ids, which Akka.NET's log events lack. events.txt lists those of the library's messages.</summary>
internal static class LogEvents
{
    // Keeps the derived ids apart from the listed ones.
    private const int DerivedBit = 1 << 30;

    private static readonly Dictionary<string, int> Ids = Load();

    /// <summary>
    /// Returns the listed id of a message. That of another library's message is derived from its template, and is 0 without one.
    /// </summary>
    public static int IdOf(LogEvent log) => log.Message switch
    {
        LogMessage message when Ids.TryGetValue(message.Format, out var id) => id,
        LogMessage message => (int)(Capabilities.Hash(Encoding.UTF8.GetBytes(message.Format)) & int.MaxValue) | DerivedBit,
        string text => Ids.GetValueOrDefault(text),
        _ => 0,
    };

    /// <summary>Parses the content of events.txt.</summary>
    public static IEnumerable<(int Id, string Template)> Parse(string content) => content
        .Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
        .Where(static line => !line.StartsWith('#'))
        .Select(static line => line.Split(' ', 2))
        .Select(static fields => (int.Parse(fields[0], CultureInfo.InvariantCulture), fields[1]));

    private static Dictionary<string, int> Load()
    {
        using var file = new StreamReader(typeof(LogEvents).Assembly.GetManifestResourceStream("Raft.Hosting.events.txt")!);
        return Parse(file.ReadToEnd())
            .ToDictionary(static listed => listed.Template, static listed => listed.Id, StringComparer.Ordinal);
    }
}
