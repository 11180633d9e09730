using System.Globalization;
using System.Text;
using Akka.Configuration;
using Raft.Actors.Storage;
using static Raft.Actors.Settings.HoconText;

namespace Raft.Hosting;

/// <summary>
/// The settings of a group that applications set most often, for <see cref="RaftHostingExtensions"/>. An option that is null
/// stays as HOCON says. Values are checked together with HOCON's, and an error names the HOCON path. For settings in
/// appsettings.json, see <see cref="RaftConfiguration"/>.
/// </summary>
public sealed class RaftOptions
{
    /// <summary><c>raft.server-id</c>: this server's id in the group. It never changes.</summary>
    public string? ServerId { get; set; }

    /// <summary>
    /// <c>raft.servers</c>: the group's first voters, the same on every server: addresses such as
    /// <c>akka.tcp://raft@10.0.0.1:4053</c>, by the servers' ids.
    /// </summary>
    public IDictionary<string, string>? Servers { get; set; }

    /// <summary><c>raft.heartbeat-timeout</c>: a follower that hears no leader for this long begins an election.</summary>
    public TimeSpan? HeartbeatTimeout { get; set; }

    /// <summary><c>raft.election-timeout</c>: at least <see cref="HeartbeatTimeout"/>.</summary>
    public TimeSpan? ElectionTimeout { get; set; }

    /// <summary><c>raft.leader-lease-timeout</c>: at most <see cref="HeartbeatTimeout"/>.</summary>
    public TimeSpan? LeaderLeaseTimeout { get; set; }

    /// <summary><c>raft.storage.directory</c>: where the journal and the snapshots are, on a local disk.</summary>
    public string? Directory { get; set; }

    /// <summary><c>raft.storage.journal</c>: what the journal is.</summary>
    public JournalKind? Journal { get; set; }

    /// <summary>
    /// <c>raft.storage.connection-string</c>, which also sets <c>raft.storage.provider</c> to PostgreSQL.
    /// </summary>
    public string? ConnectionString { get; set; }

    /// <summary>
    /// Other settings, by their names in reference.conf, without <c>raft.</c>: <c>snapshots.threshold-entries = 1000</c>. The
    /// properties above win.
    /// </summary>
    public string? Hocon { get; set; }

    /// <summary>The options as HOCON: the section <c>raft.groups.{group}</c>.</summary>
    internal Config ToConfig(string group)
    {
        var text = new StringBuilder(Hocon).Append('\n');
        Add("server-id", ServerId);
        Add("heartbeat-timeout", HeartbeatTimeout);
        Add("election-timeout", ElectionTimeout);
        Add("leader-lease-timeout", LeaderLeaseTimeout);
        Add("storage.directory", Directory);
        Add("storage.journal", Journal?.ToString().ToLowerInvariant());
        Add("storage.provider", ConnectionString is null ? null : "postgres");
        Add("storage.connection-string", ConnectionString);
        if (Servers is not null)
        {
            var servers = Servers.Select(static server => $"{{ id = {Quote(server.Key)}, address = {Quote(server.Value)} }}");
            text.Append("servers = [ ").AppendJoin(", ", servers).Append(" ]\n");
        }

        return ConfigurationFactory.ParseString($"raft.groups {{ {Quote(group)} {{\n{text}}}\n}}");

        void Add(string setting, object? value)
        {
            if (value is not null)
            {
                text.Append(setting).Append(" = ").Append(value is TimeSpan span
                    ? string.Create(CultureInfo.InvariantCulture, $"{span.TotalMilliseconds}ms")
                    : Quote((string)value)).Append('\n');
            }
        }
    }
}
