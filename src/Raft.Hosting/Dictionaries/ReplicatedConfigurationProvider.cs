using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;

namespace Raft.Hosting.Dictionaries;

/// <summary>
/// A configuration provider backed by a replicated dictionary. It is empty until the host starts, because the group's server
/// itself needs the configuration to start.
/// </summary>
internal sealed partial class ReplicatedConfigurationProvider : ConfigurationProvider, IConfigurationSource
{
    private volatile bool _isLoaded;

    /// <summary>Whether the dictionary has been read.</summary>
    public bool IsLoaded => _isLoaded;

    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    /// <summary>Replaces all settings atomically, and notifies the change listeners.</summary>
    /// <exception cref="AggregateException">A listener threw an exception; all listeners were still notified.</exception>
    public void Replace(KeyValueCopy copy, ILogger logger)
    {
        // Configuration keys are case-insensitive, but dictionary keys are not. Versions cannot decide between two spellings,
        // because a restore gives all keys the same one.
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in copy.Entries)
        {
            var key = Encoding.UTF8.GetString(entry.Key.Span).Split('/', 2)[1];
            if (!data.TryAdd(key, Encoding.UTF8.GetString(entry.Value.Span)))
            {
                LogIgnored(logger, KeySpelling.Format(Encoding.UTF8.GetBytes(key)));
            }
        }

        Data = data;
        _isLoaded = true;
        OnReload();
    }

    [LoggerMessage(LogLevel.Error, "Ignored the shared setting '{Key}', because another key differs only in case; remove one")]
    private static partial void LogIgnored(ILogger logger, string key);
}
