using System.Security.Cryptography;
using Raft.Backups.Archiving;
using Raft.Backups.Stores;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Backups.Archiving.GeneratedTimeline;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests how a replay fetches its segments: many at a time, each once, and in bounded memory.</summary>
public sealed class ArchivedLogTests : IDisposable
{
    private const int LastIndex = 40;

    private static readonly RaftSettings Settings = new() { Group = "group", ServerId = new ServerId("n1") };
    private static readonly StoredBase Base = new(LogPosition.Of(EntryAt(1)), Time: 0, LogTime: 0, Retention: 0, Build: 0);

    private readonly TemporaryDirectory _directory = new();
    private readonly EncodedStore _store;
    private readonly TimelineFolder _folder;

    public ArchivedLogTests()
    {
        var codec = new ObjectCodec(EncryptionKeys.Parse("a key", new string('a', 64)));
        _store = new EncodedStore(new FolderStore(_directory["store"]), codec);
        _folder = new TimelineFolder(_store, "group", Timeline.Create(new GroupIdentity(1), term: 2, number: 0));
    }

    public void Dispose()
    {
        _store.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(10)]
    [InlineData(100_000)]
    public async Task Second_pass_needs_no_store(int entryBytes)
    {
        var written = await WriteAsync(entryBytes);
        var log = await ListAsync();
        using var copies = CreateCopies(_directory["replay"]);
        await log.PlanAsync(Base, copies, static _ => { }, default);

        Directory.Delete(_directory["store"], recursive: true);

        Assert.Equal(written, await DigestAsync(log.ReadAgainAsync(copies, default)));
    }

    [Fact]
    public async Task Second_pass_reads_the_store_again_if_the_copies_cannot_be_written()
    {
        var written = await WriteAsync(entryBytes: 100_000);
        var log = await ListAsync();
        await File.WriteAllTextAsync(_directory["file"], "no directory");
        using var copies = CreateCopies(_directory["file", "replay"]);

        await log.PlanAsync(Base, copies, static _ => { }, default);

        Assert.False(copies.IsComplete);
        Assert.Equal(written, await DigestAsync(log.ReadAgainAsync(copies, default)));
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    [InlineData(TimelineFolder.MaxDownloadBytes)]
    public async Task Segment_is_read_whole_although_it_was_listed_with_another_size(int difference)
    {
        var written = await WriteAsync(entryBytes: 10);
        var listed = _folder.ListSegmentsAsync(await _folder.ListAsync(default), Base.Last, default)
            .Select(segment => segment with { Bytes = segment.Bytes + difference });
        var log = new ArchivedLog(_folder, listed, Base.Last, LastIndex);
        using var copies = CreateCopies(_directory["replay"]);

        await log.PlanAsync(Base, copies, static _ => { }, default);

        Assert.Equal(written, await DigestAsync(log.ReadAgainAsync(copies, default)));
    }

    [Theory]
    [InlineData(10, LastIndex, true)]
    [InlineData(10, 20, true)]
    [InlineData(9, 20, true)]
    [InlineData(11, 20, false)]
    public async Task Damaged_segment_is_skipped_only_if_the_next_has_its_entries(int first, int last, bool isCovered)
    {
        await WriteAsync(after: 1, upTo: 9);
        var intact = Directory.GetFiles(_directory["store"], "*.log", SearchOption.AllDirectories);
        await WriteAsync(after: 9, upTo: 15);
        var damaged = Directory.GetFiles(_directory["store"], "*.log", SearchOption.AllDirectories).Except(intact).Single();
        await File.WriteAllTextAsync(damaged, "cut");
        await WriteAsync(after: first - 1, upTo: last);
        await (last < LastIndex ? WriteAsync(after: last, upTo: LastIndex) : Task.CompletedTask);

        var reading = DigestAsync((await ListAsync()).ReadAsync(default));

        if (isCovered)
        {
            Assert.Equal(Between(1, LastIndex).Select(static index => DigestOf(EntryAt(index))), await reading);
        }
        else
        {
            var failure = await Assert.ThrowsAsync<InvalidDataException>(() => reading);
            Assert.Contains(Path.GetFileName(damaged), failure.Message, StringComparison.Ordinal);
        }

        Task WriteAsync(long after, long upTo) => _folder.WriteAsync(
            new ArchiveSegment(LogPosition.Of(EntryAt(after)), [.. Between(after, upTo).Select(static one => EntryAt(one))], []),
            default);
    }

    [Fact]
    public async Task Requests_in_flight_reach_their_limits_but_stay_within_them()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var limits = new ReadAhead(random.Next(1, 70), random.Next(1, 3000));
            long[] sizes = [.. Enumerable.Range(0, random.Next(200)).Select(_ => random.NextInt64(100))];
            var started = 0;
            var consumed = 0;
            var items = Enumerable.Range(0, sizes.Length).ToAsyncEnumerable();
            await foreach (var result in limits.RunAsync(items, _ => Task.FromResult(started++), item => sizes[item]))
            {
                var pending = sizes[consumed..started];
                Assert.Equal(consumed++, result);
                Assert.True(pending.Length <= limits.MaxRequests && pending.SkipLast(1).Sum() <= limits.MaxBytes);
                Assert.True(started == sizes.Length || pending.Length == limits.MaxRequests || pending.Sum() > limits.MaxBytes);
            }

            Assert.Equal(sizes.Length, consumed);
        }
    }

    private static SegmentCopies CreateCopies(string directory) =>
        new(new ScratchFile(new ReplayEnvironment(static _ => new Notebook(), Settings, directory)));

    private static string DigestOf(LogEntry entry) =>
        $"{entry.Index} {Convert.ToHexString(SHA256.HashData(entry.Data.Bytes.Span))}";

    private static async Task<List<string>> DigestAsync(IAsyncEnumerable<ArchiveSegment> segments) =>
        await segments.SelectMany(static segment => segment.Entries.Select(DigestOf)).ToListAsync();

    private async Task<ArchivedLog> ListAsync() =>
        new(_folder, _folder.ListSegmentsAsync(await _folder.ListAsync(default), Base.Last, default), Base.Last, LastIndex);

    private async Task<List<string>> WriteAsync(int entryBytes)
    {
        var written = new List<string>();
        foreach (var index in Between(Base.Last.Index, LastIndex))
        {
            var bytes = new byte[entryBytes];
            new Random((int)index).NextBytes(bytes);
            var entry = EntryAt(index) with { Data = new EncodedPayload(PayloadFormat.Bytes, bytes) };
            await _folder.WriteAsync(new ArchiveSegment(LogPosition.Of(EntryAt(index - 1)), [entry], []), default);
            written.Add(DigestOf(entry));
        }

        return written;
    }
}
