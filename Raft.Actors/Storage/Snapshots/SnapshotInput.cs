using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>The source of the chunks of a snapshot that is being stored.</summary>
internal abstract class SnapshotInput(long number, int chunkBytes) : IDisposable
{
    public long Number => number;

    /// <summary>Whether <see cref="Next"/> has returned the last chunk.</summary>
    public abstract bool IsAtEnd { get; }

    protected ChunkPacker Packer { get; } = new(number, chunkBytes);

    /// <summary>Returns the next chunk to store, or null if none is available yet or the input has ended.</summary>
    public abstract SnapshotChunk? Next();

    /// <summary>Returns the descriptor of the stored snapshot. Call it only after the input has ended.</summary>
    public abstract StoredSnapshot Describe();

    public virtual void Dispose()
    {
    }
}

/// <summary>
/// Produces snapshot chunks from a point-in-time view of the local state machine, only as fast as the snapshot store writes
/// them.
/// </summary>
internal sealed class LocalSnapshotInput : SnapshotInput
{
    private readonly WriteSnapshot _write;
    private readonly IEnumerator<ReadOnlyMemory<byte>> _buffers;
    private ReadOnlyMemory<byte> _remaining;
    private bool _isExhausted;

    public LocalSnapshotInput(WriteSnapshot write, int chunkBytes)
        : base(write.View.Number, chunkBytes)
    {
        _write = write;
        var buffers = write.View.View is { } view
            ? SnapshotFrames.Write(write.View.Library, write.View.Replacement?.Blocks() ?? [], Blocks(view))
            : [Checkpoint.Content];
        _buffers = buffers.GetEnumerator();
    }

    public override bool IsAtEnd => _isExhausted && !Packer.HasBufferedBytes;

    public override SnapshotChunk? Next()
    {
        while (!Packer.IsFull && !_isExhausted)
        {
            if (_remaining.IsEmpty)
            {
                _isExhausted = !_buffers.MoveNext();
                _remaining = _isExhausted ? default : _buffers.Current;
            }
            else
            {
                _remaining = _remaining[Packer.Add(_remaining.Span)..];
            }
        }

        return Packer.HasBufferedBytes ? Packer.TakeChunk() : null;
    }

    public override StoredSnapshot Describe() => Packer.Describe(
        _write.View.Index, _write.View.Term, _write.Configuration, _write.ConfigurationIndex, _write.View.Timestamp);

    public override void Dispose()
    {
        _buffers.Dispose();
        _write.View.Replacement?.Dispose();
        _write.View.View?.Dispose();
        base.Dispose();
    }

    // The iterator defers the call to the application's Blocks(), so that its exceptions are caught where the chunks are
    // pulled.
    private static IEnumerable<ReadOnlyMemory<byte>> Blocks(IStateMachineSnapshot view)
    {
        foreach (var block in view.Blocks())
        {
            yield return block;
        }
    }
}

/// <summary>
/// Reads a local snapshot on threads of its own. .NET cannot stop a thread, so application code that hangs keeps one, while the
/// snapshotter remains free to receive the leader's snapshot, and to stop.
/// </summary>
/// <param name="input">The snapshot, which only one thread uses at a time.</param>
/// <param name="onReady">Called on any thread when <see cref="Next"/> has a result.</param>
internal sealed class BackgroundSnapshotInput(LocalSnapshotInput input, Action onReady) : SnapshotInput(input.Number, 0)
{
    private Task<SnapshotChunk?>? _reading;
    private bool _isAtEnd;
    private bool _isDisposed;

    public override bool IsAtEnd => _isAtEnd;

    public override SnapshotChunk? Next()
    {
        if (_reading is null && !_isAtEnd)
        {
            _reading = Task.Factory.StartNew(Read, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            _reading.ContinueWith(_ => onReady(), default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }

        if (_reading is not { IsCompleted: true } read)
        {
            return null;
        }

        var chunk = read.GetAwaiter().GetResult();
        _reading = null;
        _isAtEnd = input.IsAtEnd;
        return chunk;
    }

    public override StoredSnapshot Describe() => input.Describe();

    public override void Dispose()
    {
        var idle = _reading ?? Task.CompletedTask;
        idle.ContinueWith(_ => DisposeOnce(), default, TaskContinuationOptions.LongRunning, TaskScheduler.Default);
        base.Dispose();
    }

    // The view is closed before the snapshot ends, because a state machine may not expect two open ones.
    private SnapshotChunk? Read()
    {
        var hasMore = false;
        try
        {
            var chunk = input.Next();
            hasMore = !input.IsAtEnd;
            return chunk;
        }
        finally
        {
            if (!hasMore)
            {
                DisposeOnce();
            }
        }
    }

    private void DisposeOnce()
    {
        if (!_isDisposed)
        {
            _isDisposed = true;
            input.Dispose();
        }
    }
}

/// <summary>
/// Receives a snapshot from the leader. A message is acknowledged only once its bytes fit into the current chunk, so a slow
/// store applies backpressure to the leader. Memory use is bounded by a few chunks plus the leader's send window.
/// </summary>
internal sealed class ReceivedSnapshotInput(
    long number, SnapshotDescriptor content, Action<InstallSnapshot, IActorRef, long> acknowledge, int chunkBytes)
    : SnapshotInput(number, chunkBytes)
{
    // More than a leader has in flight.
    private const int MaxWaiting = 256;

    private readonly Queue<(InstallSnapshot Message, IActorRef Sender)> _waiting = new();
    private ReadOnlyMemory<byte> _remaining;
    private long _receivedBytes;

    public override bool IsAtEnd => Packer.Bytes == content.Bytes && !Packer.HasBufferedBytes;

    /// <summary>The snapshot as it will be stored, if it arrives intact.</summary>
    public StoredSnapshot Expected { get; } = new(content, number, (int)((content.Bytes - 1) / chunkBytes) + 1, chunkBytes);

    /// <summary>
    /// Accepts an InstallSnapshot message if it starts at the next expected offset. Otherwise responds with the offset
    /// reached so far.
    /// </summary>
    public void Accept(InstallSnapshot message, IActorRef sender)
    {
        if (message.Offset != _receivedBytes || message.Bytes.Length > content.Bytes - _receivedBytes
            || _waiting.Count == MaxWaiting)
        {
            acknowledge(message, sender, Packer.Bytes);
            return;
        }

        if (_waiting.Count == 0)
        {
            _remaining = message.Bytes;
        }

        _receivedBytes += message.Bytes.Length;
        _waiting.Enqueue((message, sender));
        Fill();
    }

    public override SnapshotChunk? Next()
    {
        Fill();
        return Packer.IsFull || (Packer.HasBufferedBytes && Packer.Bytes == content.Bytes) ? Packer.TakeChunk() : null;
    }

    public override StoredSnapshot Describe()
    {
        var stored = Packer.Describe(
            content.Index, content.Term, content.Configuration, content.ConfigurationIndex, content.Timestamp);
        return stored.Content.Checksum == content.Checksum
            ? stored
            : throw new MalformedMessageException(
                $"the received snapshot has checksum {stored.Content.Checksum:X8}, expected {content.Checksum:X8}");
    }

    /// <summary>
    /// Copies queued messages into the current chunk until it is full, and acknowledges each fully copied message.
    /// </summary>
    private void Fill()
    {
        while (_waiting.TryPeek(out var first))
        {
            _remaining = _remaining[Packer.Add(_remaining.Span)..];
            if (!_remaining.IsEmpty)
            {
                return;
            }

            _waiting.Dequeue();
            acknowledge(first.Message, first.Sender, Packer.Bytes);
            _remaining = _waiting.TryPeek(out var next) ? next.Message.Bytes : default;
        }
    }
}
