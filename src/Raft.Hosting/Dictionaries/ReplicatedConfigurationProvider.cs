using System.Collections.Concurrent;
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
    private volatile ConcurrentDictionary<string, bool>? _readEarly;
    private volatile string[] _inheritedKeys = [];
    private (long ListedAt, long NewestVersion) _previous;

    /// <summary>Whether the dictionary has been read.</summary>
    public bool IsLoaded => _isLoaded;

    /// <summary>
    /// The settings that the start or a restore has found, and that still exist. One that is added later cannot be left from a
    /// property that this release has renamed, and is usually meant for the next release.
    /// </summary>
    public IReadOnlyList<string> InheritedKeys => _inheritedKeys;

    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    /// <summary>Records from now on which settings and sections are asked for before the dictionary has been read.</summary>
    public void RecordEarlyReads() => _readEarly = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns a setting of the dictionary that a recorded read has missed; null if there is none.</summary>
    public string? FindMissedSetting()
    {
        var paths = _readEarly?.Keys.Select(static path => path + ConfigurationPath.KeyDelimiter).ToArray() ?? [];
        return Data.Keys.FirstOrDefault(key =>
            paths.Any(path => (key + ConfigurationPath.KeyDelimiter).StartsWith(path, StringComparison.OrdinalIgnoreCase)));
    }

    public override bool TryGet(string key, out string? value)
    {
        Record(key);
        SettingReads.Current?.OnValue(key);
        return base.TryGet(key, out value);
    }

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        Record(parentPath);
        SettingReads.Current?.OnSection(parentPath);
        return base.GetChildKeys(earlierKeys, parentPath);
    }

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

        // After a restore, the keys are listed anew, and all have new versions.
        var isRestored = copy.Index != _previous.ListedAt && copy.Entries.All(entry => entry.Version > _previous.NewestVersion);
        _previous = (copy.Index, copy.Entries.Select(static entry => entry.Version).DefaultIfEmpty().Max());
        _inheritedKeys = !_isLoaded || isRestored ? [.. data.Keys] : Array.FindAll(_inheritedKeys, data.ContainsKey);
        Data = data;
        _isLoaded = true;
        OnReload();
    }

    private void Record(string? path)
    {
        if (!_isLoaded && path is not null)
        {
            _readEarly?.TryAdd(path, true);
        }
    }

    [LoggerMessage(LogLevel.Error, "Ignored the shared setting '{Key}', because another key differs only in case; remove one")]
    private static partial void LogIgnored(ILogger logger, string key);
}
