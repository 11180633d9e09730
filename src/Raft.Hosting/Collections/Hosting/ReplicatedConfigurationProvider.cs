using System.Text;
using Microsoft.Extensions.Configuration;
using Raft.Collections.Client;

namespace Raft.Collections.Hosting;

/// <summary>
/// A configuration provider backed by a replicated dictionary. It is empty until the host starts, because the group's server
/// itself needs the configuration to start.
/// </summary>
internal sealed class ReplicatedConfigurationProvider : ConfigurationProvider, IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    /// <summary>Replaces all settings atomically, and notifies the change listeners.</summary>
    /// <exception cref="AggregateException">A listener threw an exception; all listeners were still notified.</exception>
    public void Replace(KeyValueCopy copy)
    {
        // Configuration keys are case-insensitive, but dictionary keys are not. If two differ only in case, the later write
        // wins in every process.
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in copy.Entries.OrderBy(static entry => entry.Version))
        {
            data[Encoding.UTF8.GetString(entry.Key.Span).Split('/', 2)[1]] = Encoding.UTF8.GetString(entry.Value.Span);
        }

        Data = data;
        OnReload();
    }
}
