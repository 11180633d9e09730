using System.Globalization;

namespace Raft.Backups.Stores;

/// <summary>
/// A store in a cloud provider's bucket. It adds what the providers' clients lack or do differently: an upload of unknown length
/// in bounded memory, a limit on every wait, and one kind of exception.
/// </summary>
internal sealed class BucketStore(StoreUrl url, IBucketProvider provider) : IObjectStore
{
    // S3 takes 10,000 parts. Doubling their size after every 2,000 allows about 600 GiB, and only such objects need more memory.
    private const int PartsPerSize = 2000;

    // A server joins the parts before it responds.
    private const int CompletionTimeoutFactor = 10;

    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromDays(1);

    private readonly string _prefix = url.Path.Length == 0 ? string.Empty : $"{url.Path}/";

    // Cloudflare R2 requires equal parts.
    private readonly long? _equalPartBytes =
        url.Option("part-mib") is { } size ? long.Parse(size, CultureInfo.InvariantCulture) * 1024 * 1024 : null;

    private IBucketClient? _client;
    private volatile bool _isDisposed;
    private long _nextSweep = long.MinValue;

    public string Location { get; } = url.ToString();

    /// <summary>How long a request may go without progress, including the client's retries.</summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The most bytes that are written in one request. An upload holds two such parts in memory.</summary>
    public int PartBytes { get; init; } = 10 * 1024 * 1024;

    public async Task<bool> PutAsync(string key, Func<Stream, Task> write, CancellationToken cancellationToken)
    {
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var upload = new Upload(this, key, PathOf(key), abandoned.Token);
        try
        {
            await write(upload).ConfigureAwait(false);
            return await upload.CompleteAsync().ConfigureAwait(false);
        }
        catch
        {
            await abandoned.CancelAsync().ConfigureAwait(false);
            await upload.AbortAsync().ConfigureAwait(false);
            throw;
        }
    }

    public async Task<Stream> OpenAsync(string key, CancellationToken cancellationToken)
    {
        var path = PathOf(key);

        // A client may keep the token of its first request, to resume the download later.
        var request = new CancellationTokenSource();
        try
        {
            var content = await CallAsync(
                $"read {key}", client => client.GetAsync(path, request.Token), request, cancellationToken).ConfigureAwait(false);
            return new Download(
                this, key, content ?? throw new FileNotFoundException($"{key} does not exist in {Location}", key), request);
        }
        catch
        {
            request.Dispose();
            throw;
        }
    }

    public async Task<ImmutableArray<ListedObject>> ListAsync(string folder, CancellationToken cancellationToken)
    {
        var prefix = folder.Length == 0 ? _prefix : $"{PathOf(folder)}/";
        var found = new List<ListedObject>();
        var pages = new HashSet<string>();
        string? page = null;
        do
        {
            using var request = new CancellationTokenSource();
            (var objects, page) = await CallAsync(
                $"list /{folder}", client => client.ListAsync(prefix, page, request.Token), request, cancellationToken)
                .ConfigureAwait(false);
            found.AddRange(
                from item in objects
                where item.Name.StartsWith(prefix, StringComparison.Ordinal)
                let name = item.Name[prefix.Length..]
                select item with { Name = item.IsFolder ? name.TrimEnd('/') : name });
            if (page is not null && !pages.Add(page))
            {
                throw new IOException($"failed to list /{folder} in {Location}: the server repeats a page of the listing");
            }
        }
        while (page is not null);

        return ObjectKeys.ToListing(found);
    }

    public Task DeleteAsync(string key, CancellationToken cancellationToken)
    {
        var path = PathOf(key);
        return SendAsync($"delete {key}", (client, token) => client.DeleteAsync(path, token), body: null, cancellationToken);
    }

    public void Dispose()
    {
        _isDisposed = true;
        Interlocked.Exchange(ref _client, null)?.Dispose();
    }

    private string PathOf(string key) => _prefix + ObjectKeys.Check(key);

    private IBucketClient Connect()
    {
        if (_isDisposed)
        {
            throw new IOException("the process is stopping");
        }

        if (Volatile.Read(ref _client) is { } known)
        {
            return known;
        }

        var created = provider.Connect(url);
        if (Interlocked.CompareExchange(ref _client, created, null) is not { } other)
        {
            return created;
        }

        created.Dispose();
        return other;
    }

    /// <summary>Sends a request without a result. Each read of its body restarts the timeout.</summary>
    private async Task SendAsync(
        string action, Func<IBucketClient, CancellationToken, Task> send, PartBuffer? body, CancellationToken cancellationToken,
        TimeSpan? timeout = null)
    {
        using var request = new CancellationTokenSource();
        var token = request.Token;
        body?.OnRead = () => request.CancelAfter(IdleTimeout);
        await CallAsync(action, SendOnceAsync, request, cancellationToken, timeout).ConfigureAwait(false);
        body?.Release();

        async Task<bool> SendOnceAsync(IBucketClient client)
        {
            await send(client, token).ConfigureAwait(false);
            return true;
        }
    }

    // A client blocks its thread and ignores the token while it looks for credentials, so it starts on a dedicated thread,
    // and the wait does not depend on it.
    private Task<T> CallAsync<T>(
        string action, Func<IBucketClient, Task<T>> call, CancellationTokenSource request, CancellationToken cancellationToken,
        TimeSpan? timeout = null) => LimitAsync(
            action,
            () => new ValueTask<T>(StoreThreads.OfProcess
                .RunAsync(() => call(Connect()), discard: null, request.Token).Unwrap().WaitAsync(request.Token)),
            request,
            timeout ?? IdleTimeout,
            cancellationToken).AsTask();

    /// <summary>Runs an operation that ends when <paramref name="request"/> is cancelled, and translates its failure.</summary>
    private async ValueTask<T> LimitAsync<T>(
        string action, Func<ValueTask<T>> operation, CancellationTokenSource request, TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        using var link = cancellationToken.Register(request.Cancel);
        request.CancelAfter(timeout);
        try
        {
            var result = await operation().ConfigureAwait(false);
            request.CancelAfter(Timeout.InfiniteTimeSpan);
            return result;
        }
        catch (Exception failure)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var reason = request.IsCancellationRequested
                ? $"no progress for {timeout.TotalSeconds} s; check the network, the endpoint and the source of the credentials"
                : provider.Describe(failure) ?? failure.GetBaseException().Message.Split('\n')[0].Trim();
            throw new IOException($"failed to {action} in {Location}: {reason}", failure);
        }
    }

    /// <summary>Discards the parts of uploads whose process has crashed. They are invisible, but cost money.</summary>
    private async Task AbortAbandonedUploadsAsync(CancellationToken cancellationToken)
    {
        if (Environment.TickCount64 < Volatile.Read(ref _nextSweep))
        {
            return;
        }

        Volatile.Write(ref _nextSweep, Environment.TickCount64 + (long)AbandonedAfter.TotalMilliseconds);
        IEnumerable<(string Path, string Upload)> uploads = [];
        try
        {
            var before = DateTime.UtcNow - AbandonedAfter;
            await SendAsync(
                "list uploads",
                async (client, token) => uploads = await client.ListUploadsAsync(_prefix, before, token).ConfigureAwait(false),
                body: null,
                cancellationToken).ConfigureAwait(false);
            foreach (var (path, upload) in uploads.Where(pending => IsOwn(pending.Path[_prefix.Length..])))
            {
                await SendAsync(
                    "abort an upload", (client, token) => client.AbortUploadAsync(path, upload, token), null, cancellationToken)
                    .ConfigureAwait(false);
            }
        }
        catch (IOException)
        {
            // This needs a permission of its own, which a bucket with a lifecycle rule need not grant.
        }

        // The bucket may also hold another program's objects.
        static bool IsOwn(string key) =>
            key.EndsWith(".raftbackup", StringComparison.Ordinal) || key.StartsWith("archive/", StringComparison.Ordinal);
    }

    /// <summary>Fills one part while the previous one is being sent. Content that fits into one is sent whole.</summary>
    private sealed class Upload(BucketStore store, string key, string path, CancellationToken abandoned) : SequentialStream
    {
        private readonly List<string> _tags = [];
        private PartBuffer _part = new();
        private int _parts;
        private string? _id;
        private Task _sending = Task.CompletedTask;

        public override bool CanWrite => true;

        private long Capacity => store._equalPartBytes ?? (long)store.PartBytes << (_parts / PartsPerSize);

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            while (!buffer.IsEmpty)
            {
                if (_part.Length == Capacity)
                {
                    await _sending.WaitAsync(cancellationToken).ConfigureAwait(false);
                    SendPart();
                }

                var count = (int)Math.Min(buffer.Length, Capacity - _part.Length);
                _part.Append(buffer.Span[..count]);
                buffer = buffer[count..];
            }
        }

        public async Task<bool> CompleteAsync()
        {
            var isCreated = false;
            if (_parts == 0)
            {
                await SendAsync(
                    async (client, token) => isCreated = await client.PutAsync(path, _part, token).ConfigureAwait(false), _part)
                    .ConfigureAwait(false);
                return isCreated;
            }

            await _sending.ConfigureAwait(false);
            SendPart();
            await _sending.ConfigureAwait(false);
            var timeout = CompletionTimeoutFactor * store.IdleTimeout;
            await SendAsync(
                async (client, token) =>
                    isCreated = await client.CompleteUploadAsync(path, _id!, _tags, token).ConfigureAwait(false),
                body: null,
                timeout).ConfigureAwait(false);
            await (isCreated ? store.AbortAbandonedUploadsAsync(abandoned) : AbortAsync()).ConfigureAwait(false);
            return isCreated;
        }

        /// <summary>Discards the parts. If that fails too, the first failure is reported, and a later sweep finds them.</summary>
        public async Task AbortAsync()
        {
            await _sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_id is { } id)
            {
                await store.SendAsync(
                    $"abort {key}", (client, token) => client.AbortUploadAsync(path, id, token), body: null,
                    CancellationToken.None, store.IdleTimeout / 3).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        private void SendPart()
        {
            _sending = SendPartAsync(++_parts, _part);
            _part = new PartBuffer();
        }

        private async Task SendPartAsync(int number, PartBuffer part)
        {
            if (number == 1)
            {
                // Not cancelled, because only the response tells which upload must be aborted.
                await store.SendAsync(
                    $"write {key}",
                    async (client, token) => _id = await client.BeginUploadAsync(path, token).ConfigureAwait(false),
                    body: null,
                    CancellationToken.None).ConfigureAwait(false);
            }

            await SendAsync(
                async (client, token) =>
                    _tags.Add(await client.PutPartAsync(path, _id!, number, part, token).ConfigureAwait(false)),
                part).ConfigureAwait(false);
        }

        private Task SendAsync(Func<IBucketClient, CancellationToken, Task> send, PartBuffer? body, TimeSpan? timeout = null) =>
            store.SendAsync($"write {key}", send, body, abandoned, timeout);
    }

    /// <summary>Limits each read, but not the time between two.</summary>
    private sealed class Download(BucketStore store, string key, Stream content, CancellationTokenSource request)
        : SequentialStream
    {
        private readonly string _action = $"read {key}";

        public override bool CanRead => true;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            store.LimitAsync(
                _action, () => content.ReadAsync(buffer, request.Token), request, store.IdleTimeout, cancellationToken);

        protected override void Dispose(bool disposing)
        {
            content.Dispose();
            request.Dispose();
            base.Dispose(disposing);
        }
    }
}
