namespace Raft.Tests.Infrastructure;

/// <summary>For tests that damage one file thousands of times.</summary>
internal static class FileContent
{
    /// <summary>Writes in place. File.WriteAllBytes empties the file first, and ext4 then goes to the disk each time.</summary>
    public static void Replace(string path, byte[] content)
    {
        using var file = File.OpenWrite(path);
        file.Write(content);
        file.SetLength(content.Length);
    }
}
