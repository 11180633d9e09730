using Raft.Actors.Settings;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Entities;

/// <summary>Processes with entities: three with a server each, or one with a database. All settings are the defaults.</summary>
/// <param name="directory">Where their files are.</param>
/// <param name="hocon">Further settings for each one.</param>
/// <param name="database">PostgreSQL's connection string; null: our journal.</param>
internal sealed class EntityProcesses(string directory, string hocon, string? database = null)
    : ProcessGroup(directory, database is null ? 3 : 1)
{
    /// <summary>The bytes of all files of a server that match a pattern.</summary>
    public long BytesOf(int index, string pattern) => new DirectoryInfo(DirectoryOf(index))
        .EnumerateFiles(pattern, SearchOption.AllDirectories)
        .Sum(static file => file.Exists ? file.Length : 0);

    protected override string[] CommandOf(int index)
    {
        var servers = Ports.Select((port, i) => $$"""{ id = n{{i + 1}}, address = "akka.tcp://raft@127.0.0.1:{{port}}" }""");
        var journal = database is null
            ? $$"""
                raft { server-id = n{{index + 1}}, storage.directory = {{HoconText.Quote(DirectoryOf(index))}} }
                raft.servers = [ {{string.Join(", ", servers)}} ]
                """
            : $$"""
                akka.persistence.journal.plugin = "akka.persistence.journal.sql"
                akka.persistence.journal.sql { connection-string = "{{database}}", provider-name = "PostgreSQL.15" }
                """;
        return [Environment.ProcessPath!, "entity-node", $$"""
            akka.loglevel = ERROR
            akka.persistence.snapshot-store.plugin = "akka.persistence.no-snapshot-store"
            {{journal}}
            {{hocon}}
            """];
    }
}
