using System.Net;
using System.Net.Sockets;
using Raft.Backups.Stores;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups.Stores;

/// <summary>Tests the S3 and Azure stores against MinIO and Azurite.</summary>
[Trait("Category", ProcessGroup.Category)]
public sealed class BucketStoreTests(MinioServer minio, AzuriteServer azurite)
    : IClassFixture<MinioServer>, IClassFixture<AzuriteServer>
{
    // The smallest part that S3 accepts.
    private const int PartBytes = 5 * 1024 * 1024;

    private static readonly TimeSpan Hang = TimeSpan.FromMinutes(1);

    public static TheoryData<string> Kinds => ["minio", "azurite"];

    [BucketTheory]
    [InlineData("minio", "", "")]
    [InlineData("minio", "/some/prefix", "&region=eu-west-1")]
    [InlineData("azurite", "/some/prefix", "")]
    public async Task Generated_operations_agree_with_the_model(string kind, string prefix, string options)
    {
        var bucket = await ServerOf(kind).CreateBucketAsync();
        using var store = Open(ServerOf(kind).UrlOf(bucket + prefix) + options);
        if (prefix.Length > 0)
        {
            using var whole = Open(ServerOf(kind).UrlOf(bucket));
            await whole.PutAsync("some/prefix-of-a-neighbour/object", [1]);
        }

        await StoreContract.RunAsync(store, seed: kind.Length + prefix.Length, steps: 80, PartBytes);
        await StoreContract.CheckAtomicityAsync(store, (2 * PartBytes) + 1);
    }

    [BucketTheory]
    [InlineData("minio", 1001)]
    [InlineData("azurite", 5001)]
    public async Task Listing_continues_beyond_its_first_page(string kind, int count)
    {
        using var store = Open(ServerOf(kind).UrlOf(await ServerOf(kind).CreateBucketAsync()));
        var names = Enumerable.Range(0, count).Select(static number => $"{number:D5}").ToList();
        await Parallel.ForEachAsync(names, async (name, _) => await store.PutAsync($"log/{name}", [1]));

        Assert.Equal(names, (await store.ListAsync("log", default)).Select(static one => one.Name));
    }

    [BucketTheory]
    [MemberData(nameof(Kinds))]
    public async Task Missing_bucket_fails_every_operation(string kind)
    {
        await ServerOf(kind).StartAsync();
        using var store = Open(ServerOf(kind).UrlOf("missing"));

        await AssertAllFailAsync(store, "does not exist; create it");
    }

    [BucketTheory]
    [MemberData(nameof(Kinds))]
    public async Task Stopped_server_fails_every_operation_until_it_is_back(string kind)
    {
        using var server = BucketServer.Of(kind);
        using var store = Open(server.UrlOf(await server.CreateBucketAsync()));
        await store.PutAsync("object", [7]);

        server.Stop();
        await AssertAllFailAsync(store, "refused");
        await server.StartAsync();

        Assert.Equal([7], await store.GetAsync("object"));
    }

    [BucketTheory]
    [MemberData(nameof(Kinds))]
    public async Task Silent_server_fails_every_operation(string kind)
    {
        var bucket = await ServerOf(kind).CreateBucketAsync();
        using var proxy = new BreakingProxy(ServerOf(kind).Port, allowedBytes: 0, closes: false);
        using var store = Open(ServerOf(kind).UrlOf(bucket, proxy.Port), TimeSpan.FromSeconds(1));

        await AssertAllFailAsync(store, "no progress for 1 s");
    }

    [BucketTheory]
    [InlineData("minio", false)]
    [InlineData("minio", true)]
    [InlineData("azurite", false)]
    [InlineData("azurite", true)]
    public async Task Download_that_stalls_or_is_cut_fails(string kind, bool isCut)
    {
        var bucket = await ServerOf(kind).CreateBucketAsync();
        using var direct = Open(ServerOf(kind).UrlOf(bucket));
        await direct.PutAsync("object", new Random(1).Bytes(1_000_000));
        using var proxy = new BreakingProxy(ServerOf(kind).Port, allowedBytes: 300_000, isCut);
        using var store = Open(ServerOf(kind).UrlOf(bucket, proxy.Port), TimeSpan.FromSeconds(4));

        await using var input = await store.OpenAsync("object", default);
        await input.ReadExactlyAsync(new byte[200_000]);

        await Assert.ThrowsAsync<IOException>(() => input.CopyToAsync(Stream.Null).WaitAsync(Hang));
    }

    [BucketFact]
    public async Task Failed_upload_leaves_no_parts()
    {
        var bucket = await minio.CreateBucketAsync();
        using var store = Open(minio.UrlOf(bucket));
        using var client = minio.CreateClient();

        await Assert.ThrowsAsync<FormatException>(() => store.PutAsync("object", WriteAndFailAsync, default));

        Assert.Equal(0, await CountUploadsAsync());

        async Task WriteAndFailAsync(Stream output)
        {
            await output.WriteAsync(new byte[(2 * PartBytes) + 1]);
            Assert.Equal(1, await CountUploadsAsync());
            throw new FormatException();
        }

        async Task<int> CountUploadsAsync() =>
            (await client.ListMultipartUploadsAsync(bucket, "object")).MultipartUploads?.Count ?? 0;
    }

    private static BucketStore Open(string text, TimeSpan? timeout = null)
    {
        var url = StoreUrl.Parse("url", text);
        return new BucketStore(url, url.FindProvider()!) { PartBytes = PartBytes, IdleTimeout = timeout ?? Hang };
    }

    private static Task AssertAllFailAsync(BucketStore store, string reason)
    {
        Task[] operations =
        [
            store.ListAsync(string.Empty, default), store.OpenAsync("object", default), store.DeleteAsync("object", default),
            store.PutAsync("object", [1]), store.PutAsync("large", new byte[3 * PartBytes]),
        ];
        return Task.WhenAll(operations.Select(async operation =>
            Assert.Contains(reason, (await Assert.ThrowsAsync<IOException>(() => operation.WaitAsync(Hang))).Message)));
    }

    private BucketServer ServerOf(string kind) => kind == "minio" ? minio : azurite;

    /// <summary>Forwards some bytes of responses in all. It then closes each connection, or leaves it silent.</summary>
    private sealed class BreakingProxy : IDisposable
    {
        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
        private readonly CancellationTokenSource _stopped = new();
        private long _allowedBytes;

        public BreakingProxy(int target, long allowedBytes, bool closes)
        {
            _allowedBytes = allowedBytes;
            _listener.Start();
            _ = AcceptAsync(target, closes, _stopped.Token);
        }

        public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

        public void Dispose()
        {
            _stopped.Cancel();
            _stopped.Dispose();
            _listener.Dispose();
        }

        private async Task AcceptAsync(int target, bool closes, CancellationToken stopped)
        {
            while (true)
            {
                _ = ForwardAsync(await _listener.AcceptTcpClientAsync(stopped), target, closes, stopped);
            }
        }

        private async Task ForwardAsync(TcpClient accepted, int target, bool closes, CancellationToken stopped)
        {
            using var client = accepted;
            using var server = new TcpClient("127.0.0.1", target);
            _ = client.GetStream().CopyToAsync(server.GetStream(), stopped);
            var buffer = new byte[8192];
            while (await server.GetStream().ReadAsync(buffer, stopped) is > 0 and var count
                && Interlocked.Add(ref _allowedBytes, -count) >= 0)
            {
                await client.GetStream().WriteAsync(buffer.AsMemory(0, count), stopped);
            }

            await Task.Delay(closes ? 0 : Timeout.Infinite, stopped);
        }
    }
}
