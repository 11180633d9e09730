namespace Raft.Tests.Infrastructure;

/// <summary>Fast file rewrites for tests that corrupt one file thousands of times.</summary>
internal static class FileContent
{
    /// <summary>
    /// Overwrites a file in place. File.WriteAllBytes truncates the file first, which makes ext4 flush to disk each time.
    /// </summary>
    public static void Replace(string path, byte[] content)
    {
        using var file = File.OpenWrite(path);
        file.Write(content);
        file.SetLength(content.Length);
    }
}
