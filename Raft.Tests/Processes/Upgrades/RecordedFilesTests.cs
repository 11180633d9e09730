using System.Security.Cryptography;
using Raft.Actors.Protocol.Stored;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Tests that the recordings of the releases are unchanged, and have a sample of every stored format.</summary>
public sealed class RecordedFilesTests
{
    /// <summary>The SHA-256 of each file. A new release adds lines; no line may ever be changed or removed.</summary>
    private const string Hashes = """
        0.3.0/all.raftbackup 563039341a01d5d0079bf70e9ac8553d18c287b81d6a66b117d3c3169bd3666f
        0.3.0/collections.tar.gz 47a1dd1eadc057357e7faa692d1d2ed08ca393722006218ad258a5ad2ab000df
        0.3.0/depot/archive-compressed.tar.gz 0a67aa3f616455cde391794f22bbd4efb7652b91c5bdf6903cd43a80e9f6c20f
        0.3.0/depot/archive-encrypted.tar.gz d8a2ad7d78b9ae5e764c2f151c296384e8fd8479f138135b4c3a330e813a4f08
        0.3.0/depot/compressed.raftbackup b8499971d1b7c1c95b81d62ba497c1eebb83bff684574cfa8ced5af202b173f4
        0.3.0/depot/encrypted.raftbackup 4fb6172f16f78d60fe189a3fc19e56c1f365398fd742aa3804df7847e1633bb4
        0.3.0/depot/files.json d9f51864413849ef8187551f67a75aabdade5c3e677d9ca29bdc8afe0cfcfa44
        0.3.0/depot/files.tar.gz 26fc373fc48a68248752414c3e5e03cdf140ac58d24973bd1dad619749aea560
        0.3.0/depot/plain.raftbackup 50e8cafad48d9673e3d965d3e7816e3b4cbd9e7f44dc8d7a0840dd66c281caf0
        0.3.0/depot/postgres.json 6fb8867b09a1b20038f927d87d710309032f734658e25c08fdbde383258ce503
        0.3.0/depot/postgres.tar.gz 9a54f88210546f07eafae1cfe0e6b01b8fe792e6ff5eeadedf69e2fac9a019e8
        0.3.0/depot/sqlite.json 7c24fce110bd10d9af650af9b30993ad3749349bb1479b2877580c5c5fc91185
        0.3.0/depot/sqlite.tar.gz 716efcce93932aa0fc066a7e8e13f702e284a0a5b3d21e09cb8fc81dcc566696
        0.3.0/depot/tables.jsonl 8d9160e0769f993e1dc0908daeec301a7a72c67d8142b8fa2dc5d2bb89854fce
        0.3.0/entities.tar.gz 9deff7c26481f85227d0353f865691757a12a0cc5728610805e037bc7a14660b
        0.3.0/facts.json 9230a29eab97f1c4f5574b7932832f413190d8d4acea8aa7d0d0e39539d1eaae
        0.3.0/messages.txt 1d67c918f307b5feffcca027f0b6410d61ce992f5603a4e484b67108f2462ff8
        0.3.0/servers.tar.gz fb7704d72b8712c044460a4bd1b0f8f32556a2c3d5ae8e2a4967058b3efc90e0
        """;

    [Fact]
    public void Recordings_are_unchanged()
    {
        var actual = Directory.GetDirectories(RecordedRelease.Root)
            .SelectMany(static release => Directory.GetFiles(release, "*", SearchOption.AllDirectories))
            .Select(static file => $"{Path.GetRelativePath(RecordedRelease.Root, file).Replace('\\', '/')} "
                + Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(file))))
            .ToArray();
        var pinned = Hashes.Split('\n', StringSplitOptions.TrimEntries);

        Assert.True(
            !pinned.Except(actual).Any(),
            $"These recorded files were changed or removed. Put them back:\n{string.Join('\n', pinned.Except(actual))}");
        Assert.True(
            !actual.Except(pinned).Any(),
            $"These files are not listed. List them only for a new release:\n{string.Join('\n', actual.Except(pinned).Order())}");
    }

    [Fact]
    public async Task Every_stored_format_and_entry_kind_has_a_recorded_sample()
    {
        var samples = await Task.WhenAll(RecordedRelease.Versions.Select(DepotRecording.Of).Select(StoredSamples.OfAsync));

        var formats = samples.SelectMany(static found => found.Versions).Select(static sample => sample.Format);
        Assert.Empty(StoredFormats.All.Except(formats));
        Assert.Empty(Enum.GetValues<EntryKind>().Except(samples.SelectMany(static found => found.EntryKinds)));
    }

    [Theory]
    [MemberData(nameof(RecordedDepotTests.Versions), MemberType = typeof(RecordedDepotTests))]
    public async Task Every_recorded_file_has_a_listed_format_in_a_readable_version(string version)
    {
        var samples = await StoredSamples.OfAsync(DepotRecording.Of(version));

        Assert.Empty(samples.Unclaimed);
        Assert.All(samples.Versions, static sample => sample.Format.Check(sample.Version));
        Assert.True(samples.HasReusedSegment, "no journal ends in a reused file");
        Assert.True(samples.HasMarkOfStop, "no replica's marks were read");
    }
}
