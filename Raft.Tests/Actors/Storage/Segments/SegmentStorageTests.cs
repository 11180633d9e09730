using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Segments;

/// <summary>Tests the segment journal through Akka.Persistence, for the behavior that a node relies on.</summary>
public sealed class SegmentStorageTests : IDisposable
{
    private static readonly ServerId N1 = new("n1");

    private readonly TemporaryDirectory _directory = new();

    private RaftStorageSettings Settings =>
        new() { Directory = _directory["data"], Provider = StorageProvider.Files, SegmentSize = 64 * 1024 };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public Task Journal_recovers_events_in_order() => JournalContract.RecoversEventsInOrder(Settings);

    [Fact]
    public async Task Journal_stores_the_serializer_id_and_manifest()
    {
        await using (var first = StorageHarness.Start(Settings, "kv"))
        {
            await StorageHarness.Write(first.Probe("kv"), new Note("one"), new byte[] { 1 });
        }

        await using var second = StorageHarness.Start(Settings, "kv");
        Assert.Equal<object>([new Note("one"), new byte[] { 1 }], await StorageHarness.Read(second.Probe("kv")));
    }

    [Fact]
    public async Task Second_writer_is_fenced()
    {
        await using var harness = StorageHarness.Start(Settings, "kv");
        var firstWriter = harness.Probe("kv");
        var secondWriter = harness.Probe("kv");
        await StorageHarness.Read(firstWriter);
        await StorageHarness.Read(secondWriter);
        Assert.Equal(1, await StorageHarness.Write(firstWriter, "a"));
        secondWriter.Tell(new JournalProbe.Write("b"), Akka.Actor.ActorRefs.NoSender);
        Assert.Contains("another process", (await harness.Failure()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public Task Groups_in_one_actor_system_have_separate_journals() => JournalContract.RunsSeveralGroupsInOneSystem(Settings);

    [Fact]
    public async Task Recovery_fails_on_a_corrupt_segment_and_names_the_file()
    {
        await using (var first = StorageHarness.Start(Settings, "kv"))
        {
            var probe = first.Probe("kv");
            await StorageHarness.Write(probe, new string('a', 1000));
            await StorageHarness.Write(probe, "b");
        }

        var file = Assert.Single(Directory.GetFiles(_directory["data", "kv", "n1"], "journal-*.seg"));
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[500] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);

        await using var second = StorageHarness.Start(Settings, "kv");
        second.Probe("kv");
        Assert.Contains(file, (await second.Failure()).ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(StorageProvider.Sqlite, StorageProvider.Files)]
    [InlineData(StorageProvider.Files, StorageProvider.Sqlite)]
    [InlineData(StorageProvider.Files, StorageProvider.Postgres)]
    internal async Task Opening_an_existing_journal_as_another_kind_is_rejected(
        StorageProvider before, StorageProvider after)
    {
        await using (var first = StorageHarness.Start(Settings with { Provider = before }, "kv"))
        {
            await StorageHarness.Write(first.Probe("kv"), "a");
        }

        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftStorage.Open(Settings with { Provider = after, ConnectionString = "Host=nowhere" }, N1, "kv"));
        Assert.Contains("raft.storage.provider", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(StorageProvider.Sqlite)]
    [InlineData(StorageProvider.Files)]
    internal async Task Directory_with_two_journals_is_rejected(StorageProvider wanted)
    {
        foreach (var (kind, group) in new[] { (StorageProvider.Sqlite, "kv"), (StorageProvider.Files, "other") })
        {
            await using var harness = StorageHarness.Start(Settings with { Provider = kind }, group);
            await StorageHarness.Write(harness.Probe(group), "a");
        }

        var segment = Assert.Single(Directory.GetFiles(_directory["data", "other", "n1"], "journal-*.seg"));
        File.Copy(segment, _directory["data", "kv", "n1", Path.GetFileName(segment)]);

        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftStorage.Open(Settings with { Provider = wanted }, N1, "kv"));

        Assert.Contains("contains two journals", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refusal.Message);
    }
}
