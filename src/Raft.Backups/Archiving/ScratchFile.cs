using Raft.Actors.Storage.Snapshots;
using Raft.Backups.Stores;

namespace Raft.Backups.Archiving;

/// <summary>
/// A replay's temporary bytes, which are written and then read from their start. Beyond the first megabyte they are in a file
/// without a name, so a crash leaves nothing behind. A write throws <see cref="IOException"/> if the disk runs short.
/// </summary>
internal sealed class ScratchFile(ReplayEnvironment environment) : SequentialStream
{
    // The replay's own directory is deleted after each attempt, and this file outlives that.
    private readonly Spool _spool = new(Path.GetDirectoryName(environment.Directory));
    private long _checkAt = Spool.HeadBytes;

    public override bool CanWrite => true;

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_spool.Length + buffer.Length > _checkAt)
        {
            _checkAt = _spool.Length + buffer.Length + Spool.HeadBytes;
            if (environment.FindDiskShortage() is { } shortage)
            {
                throw new IOException(shortage);
            }
        }

        _spool.SyncIfDue();
        _spool.Append(buffer.Span);
        return ValueTask.CompletedTask;
    }

    /// <summary>Returns a stream of the bytes so far.</summary>
    public Stream OpenRead() => new Reader(_spool.TakeSnapshot());

    protected override void Dispose(bool disposing)
    {
        _spool.Dispose();
        base.Dispose(disposing);
    }

    private sealed class Reader(IStateMachineSnapshot content) : SequentialStream
    {
        private readonly IEnumerator<ReadOnlyMemory<byte>> _blocks = content.Blocks().GetEnumerator();
        private ReadOnlyMemory<byte> _unread;

        public override bool CanRead => true;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_unread.IsEmpty && _blocks.MoveNext())
            {
                _unread = _blocks.Current;
            }

            var count = Math.Min(buffer.Length, _unread.Length);
            _unread[..count].CopyTo(buffer);
            _unread = _unread[count..];
            return ValueTask.FromResult(count);
        }

        protected override void Dispose(bool disposing)
        {
            _blocks.Dispose();
            content.Dispose();
            base.Dispose(disposing);
        }
    }
}
