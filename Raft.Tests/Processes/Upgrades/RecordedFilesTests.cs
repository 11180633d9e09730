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
        0.3.0/depot/archive-compressed.tar.gz bec822b332a0dd6bbe653d770b33c150fc7e2b99482f52c1d66e96fce73c4b31
        0.3.0/depot/archive-encrypted.tar.gz d48a3532ec97486a436d0740fdfc183a4a1b20c5d23f0d1fc074889c4cc39373
        0.3.0/depot/compressed.raftbackup ad0d4ddd42377527fce9b053b6e96c649b6fed62ff996048b171fb0c805dffb1
        0.3.0/depot/encrypted.raftbackup e486641d5e26b16278cee710f09bf6b1fe6008293cf2d08ae93423ab7c5d06fc
        0.3.0/depot/files.json fd7183b936df9bd904c3098f9e6acfe08645662b1f4ca4296e412c37b89cb638
        0.3.0/depot/files.tar.gz d880a9b49482b96e1f32f56a5a2a6d06799a8a6f421305e4ab3f49bb125b9333
        0.3.0/depot/plain.raftbackup 39d93059cb3558f7cbb1cd84c3025d664dac0a2289f931e9c9e7cd8477240988
        0.3.0/depot/postgres.json 377cfe09f430c2abfb53ca4141a9d5607649589128011eb517ec720f0766d444
        0.3.0/depot/postgres.tar.gz 3ce99d411ebc80e3d2523f65d27c78551e2f1954ada152f51f7b2d2bc79afa6f
        0.3.0/depot/sqlite.json 7a652e1d2997c1875dcf10a3e636b33e4fe83378c8a8b1bd92960a3186ee4182
        0.3.0/depot/sqlite.tar.gz 2225a053df279cae7076997bdad1a58d788be27320413ce23fecb1def512e5e6
        0.3.0/depot/tables.jsonl f7e26a4e7db9e619dd4d1f1579f12965897a1a9af122f9f6e437a874f041f87a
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
