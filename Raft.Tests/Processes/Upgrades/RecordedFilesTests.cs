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
        0.4.0/all.raftbackup a73e8c696b79e5a70a16f01d10f7149249817aca9d5761cd390f1ea0616af87e
        0.4.0/collections.tar.gz c2771b7da1fb1293ea090d76ec85b48fd85d4108d16a07547ca1fceb9786290a
        0.4.0/depot/archive-compressed.tar.gz ea61786bdc530388a23f3f9ea38336c735c3c9bc59068fe8c820a4ebdffb2eae
        0.4.0/depot/archive-encrypted.tar.gz 98f285e9232d1943f50f757e45dd7ca10cda071521c267b6315e4b4351a4a48f
        0.4.0/depot/archive-level-1.tar.gz 73cbd01f0cb8205e77691b6a02f115df8af9d6a6d247181f39ce1a4d76f5a945
        0.4.0/depot/compressed.raftbackup 472d832edc6da676ab798f2e1f8b25ffa11673245461cd96c8ec69d313f13230
        0.4.0/depot/encrypted.raftbackup f0374d171bc8e0855baab5700b2ac22a5a3a27abbf14efdafe1e737de3c64c1e
        0.4.0/depot/files.json 2957c551ea0ec05e518457dcf06c9dc6eb8dc2d46c3cad77d060ea54286f1483
        0.4.0/depot/files.tar.gz 425f9f831b7a76438edd557ca877a522ff71cecccb534c829c87d78a827a3dcb
        0.4.0/depot/level-1.json 8b5b581b2aaf573ed8a96fa929d69ca9ab87c664a14e76e9d7f333117dcd1a1f
        0.4.0/depot/level-1.tar.gz 125d8fa4c5d9a4be8d17888f998b99577c837f34ca30cf6c42c462c605b011bb
        0.4.0/depot/plain.raftbackup b2c59cfa2729f45be4f47f3489f8224d00b88fddb4a6ea765ca72b298d6cfd30
        0.4.0/depot/postgres.json 7026103ed190d143b3035c652650fe93c3f0a0409476b4189347bc8fa6296c08
        0.4.0/depot/postgres.tar.gz 37f327f1692ee4b59f14980bde5d421b69bcee620fbe35168a883398579ff304
        0.4.0/depot/replaced.json c7c0684493cc630fe217f2040ded691ece393205e9058c1e7781b80475c42584
        0.4.0/depot/replaced.tar.gz 2311300d4cf4fce0787926f5ef7b0a19047782f03cf38e804c7be073a34914fd
        0.4.0/depot/sqlite.json ec37a76f146e653c489986ea41bebec9bbd6059852af195ad1bc9cf5e98e94c2
        0.4.0/depot/sqlite.tar.gz d864f212e72881c07fdb18f1e29af22a91a83b5c07f0a7d522e791a5e6763530
        0.4.0/depot/tables.jsonl ff0544b8c5483c7a629686eefbf9267f1d8d4d77a7355a4b68142cb88e014e71
        0.4.0/depot/waiting.json 1dfc65d1177bf78a6a1214651ef5a0b1f4c27a85e8e8396906c704a0eb3006ee
        0.4.0/depot/waiting.tar.gz f0caaf88972391dc0f77644bca5c155c2a5879d2c41acb324c18b7591a02f538
        0.4.0/entities.tar.gz 485550843197a4c2f9c224e3207d8be6cb53ed070646f22848af4871fbc2af26
        0.4.0/facts.json 7d1c61a0bbd64a7926589c1e2fc0fa4b0388a737654a4769ee8dfa0c782a1682
        0.4.0/hyperion.tar.gz 3df645b216bbddfc6bee42946a597652548cfe31c5d9a5d01aedcc7616475234
        0.4.0/hyperion.txt c7410b4154d48906cd5a9bd977f238b9d680f8e5d0d797ae776948895e6a46d1
        0.4.0/messages.txt 2044bdf6574fe7ef26e14d9aa31c7f2b364b8fc6703727a47735265fee8d5921
        0.4.0/servers.tar.gz 529e877d7f4982c157c1c309b6e33af7f419982bcd5374ecbe9fef8e46a552b7
        0.5.0/all.raftbackup 3b008601ddf54ca5868c8a3e13898ff49c7eb7b34c9230fef51f2e13688108ba
        0.5.0/collections.tar.gz 8b7d5471c9257245f5a4aa9ea113240b05310898a8220d0a1a0deaafad2362ea
        0.5.0/depot/archive-compressed.tar.gz ee98c35c181f21d01e903f70f7b9f54d89052c6c3cdad23df2224521891b732d
        0.5.0/depot/archive-encrypted.tar.gz c140b2e51521698cd84967e8ec33aa667c19234b2346f243fa35a6adbc0780ea
        0.5.0/depot/archive-level-1.tar.gz 2027dc26179dcc1f3eb4b638534697cf18d96c1f1390e1cbd7892ea691f9c9ee
        0.5.0/depot/compressed.raftbackup b687ed77cd8709c57dceb4660372e4fbb60c05fa35567a1f9882382175160a92
        0.5.0/depot/encrypted.raftbackup 87ffcdea51c043760201e0d059b6588cf86e96e087b47fbb30b475429b56cc7e
        0.5.0/depot/files.json 243e362b0ca7ecc84c9d1329333b45d4c8a5dc5b331de04ca69f29027adac32b
        0.5.0/depot/files.tar.gz 4e7a025a0a107d05dcd71223681ed85a00b5b3f89a261a85537db16f04f84a11
        0.5.0/depot/level-1.json 671ecd77480fb89e846a4e45d96f9b37a11466c79ba70fdc92686b5dd9ecb767
        0.5.0/depot/level-1.tar.gz 65774e2d7609d5eb249990eff41a7a0f408895b6e5eb2a7e0b2bfd3be8dbcd77
        0.5.0/depot/plain.raftbackup 7cfd01394847bfbb72b7c23dea771d672219f78c818e4bede0326fffc202b5eb
        0.5.0/depot/postgres.json fadbdaa15161919cc7fbd1c431bd99bfc683055d3b2b0c3092fde69da1c15937
        0.5.0/depot/postgres.tar.gz 4c97d4cbacca5cc74c258b5e6212468b13027da0717ff951883fe36cb825c82d
        0.5.0/depot/replaced.json 8e3e2eb68bf76c2789745d9683970b7d7697a3465772da811ea4599632292d81
        0.5.0/depot/replaced.tar.gz 09410a3c7f0f0cdce27d61f4f3e2b1df1db51ffdb5633015edf8b92050c199f6
        0.5.0/depot/sqlite.json 6a519f5edd83235e027518319fa521957da67417db1d57df0da74af978fc7150
        0.5.0/depot/sqlite.tar.gz 87c04f8e5120f2735dbb5f66996c51b1f1e365539bcbaa34e451dd1369506864
        0.5.0/depot/tables.jsonl af52bbc0d02890cdb110a2cb15ffc7c52512897ff2c931ba5f950bc6a3dbd95b
        0.5.0/depot/waiting.json 70589fd706d5507d61bd87663eadfa18dbe511a1cbddc2e53d755b13773db98f
        0.5.0/depot/waiting.tar.gz d0adf0f5edf2fb904a662b399ef77f580995cb7651bced9bc6253e9941f8ac35
        0.5.0/entities.tar.gz f0c705e9d01d966137b118602c2b7ec74f750230f84b6b2646483af2511fa0e6
        0.5.0/facts.json 66556c51470eb314a079999eb25bac9934d58d72a4d8385d9b9400e592ee2d97
        0.5.0/hyperion.tar.gz 60ee428ab2f93f3e121abcff63d75f58edc26ac323edb6d20d9a14554780d0be
        0.5.0/hyperion.txt c7410b4154d48906cd5a9bd977f238b9d680f8e5d0d797ae776948895e6a46d1
        0.5.0/messages.txt 9372e3f5df280bac73e9b2d58b000d6f694d0095c57324a4f11e05b8fdd634a0
        0.5.0/servers.tar.gz fb74c33f9604c1fc78b9caccf4c21a87289e95679be7f66a1139b722152e095b
        """;

    /// <summary>The formats that the next recording must have a sample of.</summary>
    private static readonly StoredFormat[] NewerThanAllRecordings = [];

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
        Assert.Equal(NewerThanAllRecordings, StoredFormats.All.Except(formats));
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
