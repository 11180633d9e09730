using Raft.Backups.Stores;

namespace Raft.Tests.Backups.Stores;

/// <summary>Tests what <see cref="BucketStore"/> asks of a provider, in cases that a test server cannot produce.</summary>
public sealed class BucketUploadTests
{
    [Theory]
    [InlineData(0, "put 0")]
    [InlineData(10, "put 10")]
    [InlineData(21, "begin|part 10|part 10|part 1|complete 3|abort top/old.raftbackup|abort top/archive/base")]
    public async Task Small_object_takes_one_request_and_a_large_one_also_discards_our_abandoned_uploads(int bytes, string calls)
    {
        var bucket = new RecordingBucket();
        using var store = Open(bucket);

        await store.PutAsync("object", new byte[bytes]);

        Assert.Equal(calls, string.Join('|', bucket.Calls));
    }

    [Fact]
    public async Task Parts_grow_so_that_their_number_stays_within_the_limit_of_S3()
    {
        var bucket = new RecordingBucket();
        using var store = Open(bucket);

        await store.PutAsync("object", new byte[10 * 62_000]);

        Assert.Contains("complete 10000", bucket.Calls);
    }

    [Fact]
    public async Task Size_in_the_URL_makes_all_parts_but_the_last_equal()
    {
        const int PartBytes = 5 * 1024 * 1024;
        var bucket = new RecordingBucket();
        using var store = new BucketStore(StoreUrl.Parse("url", "s3://bucket?part-mib=5"), bucket);

        await store.PutAsync("object", new byte[(2 * PartBytes) + 1]);

        Assert.Equal(["begin", $"part {PartBytes}", $"part {PartBytes}", "part 1"], bucket.Calls.Take(4));
    }

    [Fact]
    public async Task Failed_part_prevents_the_completion_even_if_the_writer_ignores_it()
    {
        var bucket = new RecordingBucket { FailingPart = 2 };
        using var store = Open(bucket);

        await Assert.ThrowsAsync<IOException>(() => store.PutAsync(
            "object", static output => Record.ExceptionAsync(() => output.WriteAsync(new byte[100]).AsTask()), default));

        Assert.Equal(["begin", "part 10", "abort top/object"], bucket.Calls);
    }

    [Fact]
    public async Task Search_for_credentials_that_blocks_ends_in_an_error_and_is_repeated()
    {
        using var released = new ManualResetEventSlim();
        var url = StoreUrl.Parse("url", "s3://bucket");
        using var store = new BucketStore(url, new RecordingBucket { OnConnect = released.Wait })
        {
            IdleTimeout = TimeSpan.FromSeconds(2),
        };

        await Assert.ThrowsAsync<IOException>(() => store.PutAsync("object", [1]));
        released.Set();

        await store.PutAsync("object", [1]);
    }

    [Fact]
    public async Task Search_for_credentials_runs_outside_the_thread_pool()
    {
        var isOnPool = true;
        using var store = Open(new RecordingBucket { OnConnect = () => isOnPool = Thread.CurrentThread.IsThreadPoolThread });

        await store.DeleteAsync("object", default);

        Assert.False(isOnPool);
    }

    [Fact]
    public async Task Listing_names_each_entry_once_although_pages_repeat_it()
    {
        using var store = Open(new RecordingBucket());

        var listed = await store.ListAsync(string.Empty, default);

        Assert.Equal(["first", "folder", "replaced", "second"], listed.Select(static entry => entry.Name));
    }

    private static BucketStore Open(RecordingBucket bucket) =>
        new(StoreUrl.Parse("url", "s3://bucket/top"), bucket) { PartBytes = 10 };

    private sealed class RecordingBucket : IBucketProvider, IBucketClient
    {
        public List<string> Calls { get; } = [];

        public int FailingPart { get; init; }

        public Action? OnConnect { get; init; }

        public IBucketClient Connect(StoreUrl url)
        {
            OnConnect?.Invoke();
            return this;
        }

        public string? Describe(Exception failure) => null;

        public async Task<bool> PutAsync(string path, Stream content, CancellationToken cancellationToken)
        {
            await Add($"put {content.Length}");
            return true;
        }

        public Task<string> BeginUploadAsync(string path, CancellationToken cancellationToken) => Add("begin");

        public Task<string> PutPartAsync(
            string path, string upload, int number, Stream content, CancellationToken cancellationToken) =>
            number == FailingPart ? throw new HttpRequestException("lost") : Add($"part {content.Length}");

        public async Task<bool> CompleteUploadAsync(
            string path, string upload, IReadOnlyList<string> tags, CancellationToken cancellationToken)
        {
            await Add($"complete {tags.Count}");
            return true;
        }

        public Task AbortUploadAsync(string path, string upload, CancellationToken cancellationToken) => Add($"abort {path}");

        public Task<IEnumerable<(string Path, string Upload)>> ListUploadsAsync(
            string prefix, DateTime before, CancellationToken cancellationToken) =>
            Task.FromResult<IEnumerable<(string, string)>>(
                [($"{prefix}old.raftbackup", "1"), ($"{prefix}video.mp4", "2"), ($"{prefix}archive/base", "3")]);

        public Task<Stream?> GetAsync(string path, CancellationToken cancellationToken) => throw new NotSupportedException();

        public Task<(IEnumerable<ListedObject> Objects, string? Next)> ListAsync(
            string prefix, string? page, CancellationToken cancellationToken)
        {
            var name = page ?? "first";
            ListedObject[] entries =
                [new($"{prefix}folder/", 0, true), new($"{prefix}replaced", name.Length, false), new(prefix + name, 1, false)];
            return Task.FromResult<(IEnumerable<ListedObject>, string?)>((entries, page is null ? "second" : null));
        }

        public Task DeleteAsync(string path, CancellationToken cancellationToken) => Add($"delete {path}");

        public void Dispose()
        {
        }

        private Task<string> Add(string call)
        {
            lock (Calls)
            {
                Calls.Add(call);
                return Task.FromResult(call);
            }
        }
    }
}
