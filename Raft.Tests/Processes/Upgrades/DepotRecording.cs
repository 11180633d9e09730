using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>The responses that the recorded release gave, by request.</summary>
/// <param name="Contents">The responses that a restore into another cluster must give too.</param>
/// <param name="Server">The responses that a restore changes: versions of keys, sessions, and identities of groups.</param>
internal sealed record DepotFacts(JsonObject Contents, JsonObject Server);

/// <summary>A folder that a <see cref="DepotRecorder"/> has written (docs/internals/recorded-releases.md).</summary>
internal sealed record DepotRecording(string Folder)
{
    /// <summary>The key of the encrypted backup and archive.</summary>
    public const string Key = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";

    /// <summary>The name of PostgreSQL's dump, in the data directory of its server.</summary>
    public const string Dump = "dump.sql";

    /// <summary>The name of the server that has stayed at level 1, and of its archive.</summary>
    public const string FirstLevel = "level-1";

    /// <summary>The name of the server whose groups wait for <c>init</c>.</summary>
    public const string Waiting = "waiting";

    /// <summary>The name of the server that has saved the states which a restore replaced.</summary>
    public const string Replaced = "replaced";

    /// <summary>The storage providers of the servers n1, n2 and n3.</summary>
    public static readonly string[] Providers = ["files", "sqlite", "postgres"];

    private static readonly JsonSerializerOptions Json =
        new() { WriteIndented = true, NewLine = "\n", Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public string this[string file] => Path.Combine(Folder, file);

    public static DepotRecording Of(string version) => new(Path.Combine(RecordedRelease.Root, version, "depot"));

    // A server that replays the recorded log tries these addresses, so they must be ones that nothing else uses.
    public static string AddressOf(int number) => $"127.31.90.{number}";

    /// <summary>Returns the ID of a recorded server.</summary>
    public static string ServerOf(string name) => name switch
    {
        "sqlite" or Replaced => "n2",
        "postgres" or Waiting => "n3",
        _ => "n1",
    };

    /// <summary>
    /// Returns the time that a reader's clock must show; null for the true one. From 0.5.0 on, a key's time also runs while no
    /// server does, so a release is opened a minute after it was recorded.
    /// </summary>
    public DateTimeOffset? FindOpeningTime() =>
        Version.TryParse(Directory.GetParent(Folder)!.Name, out var release) && release >= new Version(0, 5, 0)
            ? Directory.GetFiles(Folder, "*.tar.gz").SelectMany(ReadWriteTimes).Max().AddMinutes(1)
            : null;

    public Task UnpackAsync(string tarball, string directory) =>
        DataTarball.UnpackAsync(this[$"{tarball}.tar.gz"], Directory.CreateDirectory(directory).FullName);

    public DepotFacts FactsOf(string name) => JsonSerializer.Deserialize<DepotFacts>(File.ReadAllText(this[$"{name}.json"]))!;

    public Task WriteFactsAsync(string name, DepotFacts facts) =>
        File.WriteAllTextAsync(this[$"{name}.json"], JsonSerializer.Serialize(facts, Json) + "\n");

    private static IEnumerable<DateTimeOffset> ReadWriteTimes(string tarball)
    {
        using var reader = new TarReader(new GZipStream(File.OpenRead(tarball), CompressionMode.Decompress));
        while (reader.GetNextEntry() is { } entry)
        {
            yield return entry.ModificationTime;
        }
    }
}
