using System.Formats.Tar;
using System.IO.Compression;

namespace Raft.Tests.Processes;

/// <summary>Packs the data directory of stopped servers into a single tar file, and unpacks it.</summary>
internal static class DataTarball
{
    /// <summary>Deletes the files by which a server detects a copied data directory, and refuses to start.</summary>
    public static void DeleteOrigins(string directory) =>
        Array.ForEach(Directory.GetFiles(directory, "origin", SearchOption.AllDirectories), File.Delete);

    public static async Task PackAsync(string directory, string file, bool keepsOrigins = false)
    {
        if (!keepsOrigins)
        {
            DeleteOrigins(directory);
        }

        await using var zipped = new GZipStream(File.Create(file), CompressionLevel.SmallestSize);
        await TarFile.CreateFromDirectoryAsync(directory, zipped, includeBaseDirectory: false);
    }

    public static async Task UnpackAsync(string file, string directory)
    {
        await using var unzipped = new GZipStream(File.OpenRead(file), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(unzipped, directory, overwriteFiles: false);
    }
}
