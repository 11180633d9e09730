using System.Collections.Concurrent;
using System.Diagnostics;
using Raft.Backups.Stores;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Backups.Stores;

/// <summary>Tests that a file system that hangs costs only the store's own threads.</summary>
public sealed class HungStoreTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly TemporaryDirectory _directory = new();
    private readonly TaskCompletionSource _released = new();

    [Fact]
    public async Task Hung_calls_take_a_bounded_number_of_threads_and_cancelled_ones_never_run()
    {
        var threads = new StoreThreads(2);
        var started = new ConcurrentQueue<(bool IsOnPool, bool IsBackground)>();
        var discarded = 0;
        using var cancellation = new CancellationTokenSource();
        var calls = Enumerable.Range(0, 100)
            .Select(_ => threads.RunAsync(Hang, result => Interlocked.Add(ref discarded, result), cancellation.Token))
            .ToList();
        await Poll.UntilAsync(() => started.Count >= 2);

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(calls).WaitAsync(Timeout));
        _released.SetResult();

        await Poll.UntilAsync(() => Volatile.Read(ref discarded) == 2);
        await threads.RunAsync(static () => { }, default);
        Assert.Equal([(false, true), (false, true)], started.ToArray());

        int Hang()
        {
            started.Enqueue((Thread.CurrentThread.IsThreadPoolThread, Thread.CurrentThread.IsBackground));
            WaitForRelease();
            return 1;
        }
    }

    [Fact]
    public async Task Hung_call_fails_after_the_timeout()
    {
        var threads = new StoreThreads(1) { Timeout = TimeSpan.FromMilliseconds(50) };

        await Assert.ThrowsAsync<IOException>(() => threads.RunAsync(WaitForRelease, default).WaitAsync(Timeout));
    }

    [Fact]
    public async Task Every_operation_needs_a_store_thread_but_a_waiting_writer_holds_none()
    {
        using var store = new FolderStore(_directory["store"]) { Threads = new(1) };
        using var cancellation = new CancellationTokenSource();
        var token = cancellation.Token;
        var opened = new TaskCompletionSource<Stream>(TaskCreationOptions.RunContinuationsAsynchronously);
        var slow = store.PutAsync(
            "slow",
            output =>
            {
                opened.SetResult(output);
                return _released.Task.WaitAsync(token);
            },
            token);
        var writer = await opened.Task.WaitAsync(Timeout);
        await store.PutAsync("object", [1]).WaitAsync(Timeout);
        await using var reader = await store.OpenAsync("object", default);
        _ = store.Threads.RunAsync(WaitForRelease, default);

        Task[] operations =
        [
            slow, writer.WriteAsync(new byte[1]).AsTask(), reader.ReadAsync(new byte[1], token).AsTask(),
            store.PutAsync("other", static _ => Task.CompletedTask, token), store.OpenAsync("object", token),
            store.ListAsync(string.Empty, token), store.DeleteAsync("object", token),
        ];
        await cancellation.CancelAsync();

        foreach (var operation in operations)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => operation.WaitAsync(Timeout));
        }

        _released.SetResult();
        await Poll.UntilAsync(() => Directory.GetFiles(_directory["store"]).Select(Path.GetFileName).SequenceEqual(["object"]));
    }

    [Fact]
    public async Task Abandoned_write_does_not_use_the_buffer_of_its_caller_and_fails_later_writes()
    {
        await using var file = new HungFile(_directory["file"], WaitForRelease);
        await using var output = new PartialFile(new StoreThreads(1), file, default);
        using var cancellation = new CancellationTokenSource();
        byte[] buffer = [1];
        var write = output.WriteAsync(buffer, cancellation.Token).AsTask();
        await file.Began.Task.WaitAsync(Timeout);

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => write.WaitAsync(Timeout));
        buffer[0] = 2;
        _released.SetResult();

        Assert.Equal(1, await file.Written.Task.WaitAsync(Timeout));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => output.WriteAsync(buffer).AsTask());
    }

    [UnixFact(SkipReason.Shell)]
    public async Task Abandoned_read_does_not_fill_the_buffer_of_its_caller_and_fails_later_reads()
    {
        using (var command = Process.Start("mkfifo", [_directory["pipe"]]))
        {
            await command.WaitForExitAsync();
        }

        await using var pipe = new FileStream(_directory["pipe"], FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, 0);
        using var store = new FolderStore(_directory.Path) { Threads = new(1) };
        await using var input = await store.OpenAsync("pipe", default);
        using var cancellation = new CancellationTokenSource(TimeSpan.FromMilliseconds(200));
        var buffer = new byte[1];

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => input.ReadAsync(buffer, cancellation.Token).AsTask().WaitAsync(Timeout));
        await pipe.WriteAsync(new byte[] { 7, 8 });
        await store.Threads.RunAsync(static () => { }, default);

        Assert.Equal(0, buffer[0]);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => input.ReadAsync(buffer).AsTask());
    }

    public void Dispose()
    {
        _released.TrySetResult();
        _directory.Dispose();
    }

    private void WaitForRelease() => _released.Task.Wait();

    private sealed class HungFile(string path, Action hang) : FileStream(path, FileMode.Create)
    {
        public TaskCompletionSource Began { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<int> Written { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void Write(byte[] buffer, int offset, int count)
        {
            Began.SetResult();
            hang();
            Written.SetResult(buffer[offset]);
        }
    }
}
