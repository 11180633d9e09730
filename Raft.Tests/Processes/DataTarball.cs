using System.Formats.Tar;
using System.IO.Compression;

namespace Raft.Tests.Processes;

/// <summary>Packs the data directory of stopped servers into a single tar file, and unpacks it.</summary>
internal static class DataTarball
{
    public static async Task PackAsync(string directory, string file)
    {
        // Delete the "origin" files, by which a server detects a copied data directory and refuses to start.
        Array.ForEach(Directory.GetFiles(directory, "origin", SearchOption.AllDirectories), File.Delete);
        await using var zipped = new GZipStream(File.Create(file), CompressionLevel.SmallestSize);
        await TarFile.CreateFromDirectoryAsync(directory, zipped, includeBaseDirectory: false);
    }

    public static async Task UnpackAsync(string file, string directory)
    {
        await using var unzipped = new GZipStream(File.OpenRead(file), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(unzipped, directory, overwriteFiles: false);
    }
}
