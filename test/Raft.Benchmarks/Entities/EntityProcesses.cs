using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Entities;

/// <summary>
/// The processes that host entities: either three with one Raft server each, or one that uses a database. Settings are at
/// their defaults.
/// </summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="hocon">Additional settings for each process.</param>
/// <param name="database">The PostgreSQL connection string, or null to use the Raft journal.</param>
/// <param name="executable">The benchmark executable that runs the processes, or null for the current one.</param>
internal sealed class EntityProcesses(string directory, string hocon, string? database = null, string? executable = null)
    : ProcessGroup(directory, database is null ? 3 : 1)
{
    /// <summary>Returns the total size, in bytes, of a server's files that match a pattern.</summary>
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
        return [executable ?? BenchmarkExecutable, "entity-node", $$"""
            akka.loglevel = ERROR
            akka.persistence.snapshot-store.plugin = "akka.persistence.no-snapshot-store"
            {{journal}}
            {{hocon}}
            """];
    }
}
