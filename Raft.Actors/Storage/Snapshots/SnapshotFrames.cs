using System.Buffers.Binary;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Storage.Snapshots;

/// <summary>The section to which a snapshot block belongs. The numeric values are part of the storage format.</summary>
internal enum SnapshotSection : byte
{
    /// <summary>The first block, which contains the format version.</summary>
    Header = 0,

    /// <summary>The library's own replicated state (the session table). Precedes the state machine's blocks.</summary>
    Library = 1,

    /// <summary>The state of the application's state machine.</summary>
    StateMachine = 2,

    /// <summary>
    /// The progress of the current manual snapshot restore and the result of the last one. Precedes the state machine's
    /// blocks.
    /// </summary>
    Replacement = 3,

    /// <summary>
    /// Marks a checkpoint: the state is in the state machine's own storage, and cannot be restored from this snapshot.
    /// </summary>
    Checkpoint = 4,
}

/// <summary>
/// Frames a snapshot's blocks as one byte sequence. Each block is prefixed by its section (1 byte) and its length (4 bytes).
/// Chunk and message boundaries are independent of block boundaries.
/// </summary>
internal static class SnapshotFrames
{
    public const int PrefixBytes = 1 + sizeof(int);

    /// <summary>
    /// Lazily enumerates the framed content of a snapshot. Each buffer is valid only until the next one is requested.
    /// </summary>
    /// <exception cref="InvalidOperationException">A block exceeds the size limit.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> Write(
        IEnumerable<ReadOnlyMemory<byte>> library,
        IEnumerable<ReadOnlyMemory<byte>> replacement,
        IEnumerable<ReadOnlyMemory<byte>> stateMachine)
    {
        var prefix = new byte[PrefixBytes];
        yield return WritePrefix(prefix, SnapshotSection.Header, 1);
        yield return new[] { StoredFormats.Snapshot.Written };
        foreach (var block in library)
        {
            yield return WritePrefix(prefix, SnapshotSection.Library, block.Length);
            yield return block;
        }

        foreach (var block in replacement)
        {
            yield return WritePrefix(prefix, SnapshotSection.Replacement, block.Length);
            yield return block;
        }

        foreach (var block in stateMachine)
        {
            yield return WritePrefix(prefix, SnapshotSection.StateMachine, block.Length);
            yield return block;
        }
    }

    /// <summary>Fills a buffer of <see cref="PrefixBytes"/> with the prefix of a block, and returns it.</summary>
    public static byte[] WritePrefix(byte[] prefix, SnapshotSection section, int length)
    {
        if (length > IStateMachineSnapshot.MaxBlockBytes)
        {
            throw new InvalidOperationException(
                $"a snapshot block of {length} bytes exceeds the limit of {IStateMachineSnapshot.MaxBlockBytes}");
        }

        prefix[0] = (byte)section;
        BinaryPrimitives.WriteInt32LittleEndian(prefix.AsSpan(1), length);
        return prefix;
    }
}

/// <summary>Incrementally parses a snapshot's content into blocks, from buffers of any size.</summary>
internal sealed class FrameReader
{
    private readonly byte[] _prefix = new byte[SnapshotFrames.PrefixBytes];
    private byte[] _block = [];
    private int _prefixLength;
    private int _blockLength;
    private int _expected;
    private bool _hasHeader;

    /// <summary>Whether the input so far starts with the header and ends at a block boundary.</summary>
    public bool IsComplete => _hasHeader && _prefixLength == 0;

    /// <summary>The section of the block that <see cref="TryRead"/> last returned.</summary>
    public SnapshotSection Section { get; private set; }

    /// <summary>Consumes input until a block is complete or the input is exhausted.</summary>
    /// <param name="bytes">The remaining input, which is advanced past the consumed bytes.</param>
    /// <param name="block">The completed block, valid until the next call.</param>
    /// <exception cref="MalformedMessageException">The input is not a snapshot of a supported version.</exception>
    public bool TryRead(ref ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> block)
    {
        while (true)
        {
            if (_prefixLength < _prefix.Length)
            {
                _prefixLength += Consume(ref bytes, _prefix.AsSpan(_prefixLength));
                if (_prefixLength < _prefix.Length)
                {
                    block = default;
                    return false;
                }

                BeginBlock();
            }

            if (!TryReadBody(ref bytes, out block))
            {
                return false;
            }

            _prefixLength = 0;
            if (Section != SnapshotSection.Header)
            {
                return true;
            }

            CheckVersion(block.Span);
        }
    }

    private static int Consume(ref ReadOnlyMemory<byte> bytes, Span<byte> destination)
    {
        var count = Math.Min(bytes.Length, destination.Length);
        bytes.Span[..count].CopyTo(destination);
        bytes = bytes[count..];
        return count;
    }

    private bool TryReadBody(ref ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> block)
    {
        if (_blockLength == 0 && bytes.Length >= _expected)
        {
            block = bytes[.._expected];
            bytes = bytes[_expected..];
            return true;
        }

        _blockLength += Consume(ref bytes, _block.AsSpan(_blockLength, _expected - _blockLength));
        block = _block.AsMemory(0, _blockLength);
        return _blockLength == _expected;
    }

    private void BeginBlock()
    {
        if (_prefix[0] > (byte)SnapshotSection.Replacement || (_prefix[0] == (byte)SnapshotSection.Header) == _hasHeader)
        {
            throw new MalformedMessageException($"unexpected snapshot block of section {_prefix[0]}");
        }

        Section = (SnapshotSection)_prefix[0];
        _expected = BinaryPrimitives.ReadInt32LittleEndian(_prefix.AsSpan(1));
        if (_expected is < 0 or > IStateMachineSnapshot.MaxBlockBytes)
        {
            throw new MalformedMessageException($"invalid snapshot block length of {_expected} bytes");
        }

        _blockLength = 0;
        if (_block.Length < _expected)
        {
            _block = new byte[Math.Max(_expected, Math.Min(2 * _block.Length, IStateMachineSnapshot.MaxBlockBytes))];
        }
    }

    private void CheckVersion(ReadOnlySpan<byte> header)
    {
        if (header.IsEmpty)
        {
            throw new MalformedMessageException("the snapshot header has no version");
        }

        StoredFormats.Snapshot.Check(header[0]);
        _hasHeader = true;
    }
}
