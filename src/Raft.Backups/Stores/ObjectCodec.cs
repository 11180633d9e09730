using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups.Stores;

/// <summary>Compresses objects and, if it has a key, encrypts and authenticates them. Thread-safe.</summary>
/// <remarks>
/// An encoded object is a header and then chunks (<see cref="ChunkCodec"/>). The header has the magic with the format version
/// (9 bytes), whether the object is encrypted (1), the key's ID (8), a random salt (24), and their CRC-32C (4), which tells a
/// damaged ID from an unknown one. The object's name is not covered, because operators copy and rename backups.
/// </remarks>
/// <param name="keys">The keys.</param>
/// <param name="allowsUnencrypted">Whether to read objects that are not encrypted although there is a key.</param>
internal sealed class ObjectCodec(EncryptionKeys keys, bool allowsUnencrypted = false)
{
    private const int MagicBytes = 9;
    private const int IdOffset = MagicBytes + 1;
    private const int SaltOffset = IdOffset + sizeof(ulong);
    private const int ChecksumOffset = SaltOffset + 24;
    private const int HeaderBytes = ChecksumOffset + sizeof(uint);

    /// <summary>The codec without a key.</summary>
    public static ObjectCodec Unencrypted { get; } = new(EncryptionKeys.None);

    public bool Encrypts => !keys.IsEmpty;

    /// <summary>Whether there is a key, or the operator has declined one. Otherwise it may have been forgotten.</summary>
    public bool IsChosen => Encrypts || keys == EncryptionKeys.Declined;

    /// <summary>The ID of the key that encrypts new objects; null without encryption.</summary>
    public ulong? WritingKeyId => Encrypts ? keys.Ids.First() : null;

    private IEnumerable<string> KeyIds => keys.Ids.Select(static id => $"{id:x16}");

    private static readonly byte[] Magic = [.. "RAFTZSTD"u8, StoredFormats.StoredObject.Written];

    /// <summary>Writes an object to a stream, which stays open. If <paramref name="write"/> fails, it gets no end.</summary>
    public async Task EncodeAsync(Stream output, Func<Stream, Task> write, CancellationToken cancellationToken)
    {
        var header = new byte[HeaderBytes];
        var id = keys.Ids.FirstOrDefault();
        Magic.CopyTo(header.AsSpan());
        header[MagicBytes] = Encrypts ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt64BigEndian(header.AsSpan(IdOffset), id);
        RandomNumberGenerator.Fill(header.AsSpan(SaltOffset..ChecksumOffset));
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(ChecksumOffset), Crc32C.Of(header.AsSpan(..ChecksumOffset)));

        using var chunks = new ChunkCodec(keys.TryCreateCipher(id, header));
        var encoder = new Encoder(output, header, chunks);
        await write(encoder).ConfigureAwait(false);
        await encoder.CompleteAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns a stream of an object's content. Its reads return only verified bytes, and throw
    /// <see cref="InvalidDataException"/> if the object is damaged or needs another key.
    /// </summary>
    /// <param name="input">The encoded object, which is disposed of with the result.</param>
    public Stream Decode(Stream input) => new Decoder(this, input, isBackup: false);

    /// <summary>
    /// Like <see cref="Decode"/>, but passes an input that is not encoded through, such as a response of <c>POST /backup</c> or
    /// a quarantined state. The input stays open.
    /// </summary>
    public Stream DecodeBackup(Stream input) => new Decoder(this, input, isBackup: true);

    private static InvalidDataException Damaged(long offset) =>
        new($"the data is damaged or was altered, in the chunk at byte {offset}; use another copy");

    private void RequireUnencryptedAllowed()
    {
        if (Encrypts && !allowsUnencrypted)
        {
            throw new InvalidDataException(
                "the data is not encrypted although a key is set, so anyone could have written it; if you trust it, set "
                + "raft.backup.allow-unencrypted, or pass --allow-unencrypted to raftctl");
        }
    }

    private ChunkCodec ReadHeader(ReadOnlySpan<byte> header)
    {
        if (BinaryPrimitives.ReadUInt32LittleEndian(header[ChecksumOffset..]) != Crc32C.Of(header[..ChecksumOffset]))
        {
            throw Damaged(0);
        }

        if (header[MagicBytes] == 0)
        {
            RequireUnencryptedAllowed();
            return new ChunkCodec(cipher: null);
        }

        var id = BinaryPrimitives.ReadUInt64BigEndian(header[IdOffset..]);
        var known = Encrypts ? $"only {string.Join(", ", KeyIds)}" : "no key";
        return new ChunkCodec(keys.TryCreateCipher(id, header) ?? throw new InvalidDataException(
            $"the data is encrypted with the key of ID {id:x16}, but this process has {known}; add that key to "
            + "raft.backup.encryption-key, or pass --key-file if raftctl itself reads the data"));
    }

    /// <summary>Disposal does nothing, so that a writer that closes its stream does not end the object.</summary>
    private sealed class Encoder(Stream output, byte[] header, ChunkCodec chunks) : SequentialStream
    {
        // After a failure, a write may still be using the buffers, so they are left to the garbage collector.
        private byte[]? _content = ArrayPool<byte>.Shared.Rent(ChunkCodec.MaxContentBytes);
        private ReadOnlyMemory<byte> _unwrittenHeader = header;
        private int _length;

        public override bool CanWrite => true;

        private byte[] Content => _content ?? throw new IOException("the object has ended, or an earlier write has failed");

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            while (!buffer.IsEmpty)
            {
                if (_length == ChunkCodec.MaxContentBytes)
                {
                    await WriteChunkAsync(isLast: false, cancellationToken).ConfigureAwait(false);
                }

                var count = Math.Min(buffer.Length, ChunkCodec.MaxContentBytes - _length);
                buffer[..count].CopyTo(Content.AsMemory(_length));
                _length += count;
                buffer = buffer[count..];
            }
        }

        public override async Task FlushAsync(CancellationToken cancellationToken)
        {
            if (_length > 0)
            {
                await WriteChunkAsync(isLast: false, cancellationToken).ConfigureAwait(false);
            }

            await output.FlushAsync(cancellationToken).ConfigureAwait(false);
        }

        public async Task CompleteAsync(CancellationToken cancellationToken)
        {
            await WriteChunkAsync(isLast: true, cancellationToken).ConfigureAwait(false);
            ArrayPool<byte>.Shared.Return(Content);
            _content = null;
            await output.FlushAsync(cancellationToken).ConfigureAwait(false);
        }

        private async ValueTask WriteChunkAsync(bool isLast, CancellationToken cancellationToken)
        {
            var content = Content;
            _content = null;
            var chunk = ArrayPool<byte>.Shared.Rent(HeaderBytes + ChunkCodec.MaxChunkBytes);
            _unwrittenHeader.CopyTo(chunk);
            var start = _unwrittenHeader.Length;
            var length = start + chunks.Encode(content.AsSpan(0, _length), isLast, chunk.AsSpan(start));
            await output.WriteAsync(chunk.AsMemory(0, length), cancellationToken).ConfigureAwait(false);
            ArrayPool<byte>.Shared.Return(chunk);
            _unwrittenHeader = default;
            _length = 0;
            _content = content;
        }
    }

    private sealed class Decoder(ObjectCodec codec, Stream input, bool isBackup) : SequentialStream
    {
        private ChunkCodec? _chunks;
        private byte[]? _content;
        private ReadOnlyMemory<byte> _unread;
        private long _offset;
        private State _state;
        private Exception? _failure;

        private enum State
        {
            Header,
            Chunks,
            NotEncoded,
            Ended,
            Disposed,
        }

        public override bool CanRead => true;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            ObjectDisposedException.ThrowIf(_state == State.Disposed, this);
            if (_failure is not null)
            {
                ExceptionDispatchInfo.Throw(_failure);
            }

            try
            {
                while (_unread.IsEmpty && _state is State.Header or State.Chunks)
                {
                    var reading = _state == State.Header ? ReadHeaderAsync(cancellationToken) : ReadChunkAsync(cancellationToken);
                    await reading.ConfigureAwait(false);
                }
            }
            catch (Exception failure)
            {
                // The input is now in the middle of a chunk, so a later read must not continue.
                _failure = failure;
                throw;
            }

            if (_unread.IsEmpty && _state == State.NotEncoded)
            {
                return await input.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            }

            var count = Math.Min(buffer.Length, _unread.Length);
            _unread[..count].CopyTo(buffer);
            _unread = _unread[count..];
            if (_unread.IsEmpty && _content is { } content)
            {
                _content = null;
                ArrayPool<byte>.Shared.Return(content);
            }

            return count;
        }

        protected override void Dispose(bool disposing)
        {
            _state = State.Disposed;
            _chunks?.Dispose();
            if (!isBackup)
            {
                input.Dispose();
            }

            base.Dispose(disposing);
        }

        private async ValueTask ReadHeaderAsync(CancellationToken cancellationToken)
        {
            var header = new byte[HeaderBytes];
            _offset = await input.ReadAtLeastAsync(header, HeaderBytes, throwOnEndOfStream: false, cancellationToken)
                .ConfigureAwait(false);
            var start = header.AsMemory(0, (int)_offset);
            var magic = start.Span[..Math.Min(start.Length, MagicBytes - 1)];
            if (!Magic.StartsWith(magic))
            {
                if (!isBackup)
                {
                    throw new InvalidDataException(
                        $"the data is damaged, or was not written by RaftAkka: it starts with {Convert.ToHexString(magic)}");
                }

                // The reader of the backup reports any other beginning, and no key would help with that.
                if (magic.SequenceEqual(BackupRecords.Magic[..^1]))
                {
                    codec.RequireUnencryptedAllowed();
                }

                _unread = start;
                _state = State.NotEncoded;
                return;
            }

            if (start.Length >= MagicBytes && !StoredFormats.StoredObject.IsReadable(header[MagicBytes - 1]))
            {
                throw new InvalidDataException(StoredFormats.StoredObject.DescribeRefusal(header[MagicBytes - 1]));
            }

            _chunks = start.Length == HeaderBytes ? codec.ReadHeader(header) : throw Truncated();
            _state = State.Chunks;
        }

        private async ValueTask ReadChunkAsync(CancellationToken cancellationToken)
        {
            var start = _offset;
            var chunk = ArrayPool<byte>.Shared.Rent(ChunkCodec.MaxChunkBytes);
            await FillAsync(chunk.AsMemory(0, ChunkCodec.PrefixBytes), cancellationToken).ConfigureAwait(false);
            var length = _chunks!.LengthOf(chunk) ?? throw Damaged(start);
            await FillAsync(chunk.AsMemory(ChunkCodec.PrefixBytes..length), cancellationToken).ConfigureAwait(false);
            _content ??= ArrayPool<byte>.Shared.Rent(ChunkCodec.MaxContentBytes);
            var count = _chunks.Decode(chunk.AsSpan(0, length), _content) ?? throw Damaged(start);

            // Look for appended bytes now, because a reader that knows its content's length never reads to the end.
            if (ChunkCodec.IsLast(chunk))
            {
                _state = await input.ReadAsync(chunk.AsMemory(0, 1), cancellationToken).ConfigureAwait(false) == 0
                    ? State.Ended
                    : throw new InvalidDataException($"the data ends at byte {_offset}, but is followed by other data");
            }

            ArrayPool<byte>.Shared.Return(chunk);
            _unread = _content.AsMemory(0, count);
        }

        private async ValueTask FillAsync(Memory<byte> bytes, CancellationToken cancellationToken)
        {
            var count = await input.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellationToken)
                .ConfigureAwait(false);
            _offset += count;
            if (count < bytes.Length)
            {
                throw Truncated();
            }
        }

        private InvalidDataException Truncated() => new($"the data is truncated: it ends at byte {_offset}; use another copy");
    }
}
