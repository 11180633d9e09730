using Raft.Persistence.Store.Sqlite;
using SQLitePCL;

namespace Raft.Tests.Persistence.Store;

/// <summary>Copies, corrupts and converts the files of an entity store.</summary>
internal static class StateFiles
{
    /// <summary>
    /// Reads all files under a directory. For an open store, the result is what a crash would leave behind.
    /// </summary>
    public static Dictionary<string, byte[]> Read(string directory) => Directory
        .GetFiles(directory, "*", SearchOption.AllDirectories)
        .ToDictionary(file => Path.GetRelativePath(directory, file), static path =>
        {
            using var file = OpenShared(path);
            var bytes = new byte[file.Length];

            // Windows cannot read the bytes that SQLite locks in the -shm file. SQLite rebuilds that file anyway.
            file.ReadExactly(OperatingSystem.IsWindows() && path.EndsWith("-shm", StringComparison.Ordinal) ? [] : bytes);
            return bytes;
        });

    public static void Write(string directory, IReadOnlyDictionary<string, byte[]> files)
    {
        foreach (var (name, bytes) in files)
        {
            var path = Path.Combine(directory, name);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllBytes(path, bytes);
        }
    }

    /// <summary>Flips a bit in the last occurrence of a byte pattern, even if the file is open.</summary>
    public static void Flip(string path, ReadOnlySpan<byte> pattern)
    {
        using var file = OpenShared(path);
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        file.Position = bytes.AsSpan().LastIndexOf(pattern);
        file.WriteByte((byte)(pattern[0] ^ 1));
    }

    /// <summary>
    /// Runs SQL without the SQLite VFS that maintains page checksums, as release 0.1.0 and other programs do.
    /// </summary>
    public static void RunPlain(string path, string sql)
    {
        Batteries_V2.Init();
        var code = raw.sqlite3_open(path, out var connection);
        using (connection)
        {
            Assert.True(
                code == raw.SQLITE_OK && raw.sqlite3_exec(connection, sql) == raw.SQLITE_OK,
                raw.sqlite3_errmsg(connection).utf8_to_string());
        }
    }

    /// <summary>
    /// Writes a replica's last committed state in the format of release 0.1.0, including deleted rows that await cleanup and
    /// entity rows that lag behind their events.
    /// </summary>
    public static void WriteFormat1(Replica source, string directory, string change = "")
    {
        var copy = string.Empty;
        using (var database = new Database(source.File, isReadOnly: true))
        {
            using var table = database["SELECT name, sql FROM sqlite_schema WHERE type = 'table'"];
            while (table.Next())
            {
                copy += $"{table.Text(1)}; INSERT INTO main.{table.Text(0)} SELECT * FROM source.{table.Text(0)};";
            }
        }

        RunPlain(Path.Combine(directory, Schema.FileName), $"""
            PRAGMA page_size = 8192; PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL;
            PRAGMA application_id = 0x52616674; PRAGMA user_version = 1;
            ATTACH '{source.File}' AS source; BEGIN; {copy} COMMIT; DETACH source;
            ALTER TABLE state DROP COLUMN hash; {change}
            """);
    }

    /// <summary>
    /// Copies a database as of its last commit with <c>VACUUM INTO</c>, as the backups of release 0.1.0 were written. Unlike
    /// those, the copy has page checksums.
    /// </summary>
    public static void WriteSqliteBackup(string database, string file)
    {
        using var source = new Database(database, isReadOnly: true);
        source["VACUUM INTO ?"].With(file).Run();
    }

    private static FileStream OpenShared(string path) =>
        new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
}
