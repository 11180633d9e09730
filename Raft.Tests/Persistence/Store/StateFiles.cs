using SQLitePCL;

namespace Raft.Tests.Persistence.Store;

/// <summary>Copies and corrupts the files of an entity store.</summary>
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
    /// Runs SQL without the SQLite VFS that maintains page checksums, as other programs do.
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

    private static FileStream OpenShared(string path) =>
        new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
}
