using System.Text;
using Microsoft.Extensions.Configuration;
using Raft.Collections.Client;

namespace Raft.Collections.Hosting;

/// <summary>
/// Settings from a dictionary. It is empty until the host starts, because the group's server needs the configuration first.
/// </summary>
internal sealed class ReplicatedConfigurationProvider : ConfigurationProvider, IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    /// <summary>Takes all settings at once, and tells those who listen.</summary>
    /// <exception cref="AggregateException">A listener has thrown; all have been told.</exception>
    public void Replace(KeyValueCopy copy)
    {
        // Settings ignore case and keys do not. Of two spellings the later write counts, in every process.
        var data = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in copy.Entries.OrderBy(static entry => entry.Version))
        {
            data[Encoding.UTF8.GetString(entry.Key.Span).Split('/', 2)[1]] = Encoding.UTF8.GetString(entry.Value.Span);
        }

        Data = data;
        OnReload();
    }
}
