using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using Raft.Actors.Protocol.Primitives;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace Raft.Backups.Stores;

/// <summary>
/// Encodes or decodes the chunks of one object, in order. A chunk has a prefix (4 bytes, little-endian: the frame's length, and
/// the top bit in the last chunk), one Zstandard frame, and a trailer.
/// </summary>
/// <remarks>
/// With a cipher, the frame is encrypted, and the trailer is its tag. The nonce is the chunk's number, and the prefix is
/// authenticated, so a chunk cannot be moved, dropped or made the last. Without a cipher, the trailer is the CRC-32C of all
/// chunks so far. The frames are independent, so that a slow stream holds none of the large compression contexts.
/// </remarks>
/// <param name="cipher">The object's own cipher, which this class disposes of; null if it is not encrypted.</param>
internal sealed class ChunkCodec(AesGcm? cipher) : IDisposable
{
    public const int MaxContentBytes = 256 * 1024;
    public const int PrefixBytes = sizeof(uint);
    public const int TagBytes = 16;

    /// <summary>The largest encoded chunk. A frame of incompressible content is slightly longer than the content.</summary>
    public const int MaxChunkBytes = PrefixBytes + MaxFrameBytes + TagBytes;

    private const int MaxFrameBytes = MaxContentBytes + (MaxContentBytes / 128);
    private const int NonceBytes = 12;
    private const int Level = 1;
    private const uint LastFlag = 1u << 31;

    // A context is held only while a thread computes, so there are hardly more of them than processors.
    private static readonly ConcurrentQueue<Compressor> Compressors = new();
    private static readonly ConcurrentQueue<Decompressor> Decompressors = new();

    private ulong _number;
    private uint _checksum;

    private int TrailerBytes => cipher is null ? sizeof(uint) : TagBytes;

    /// <summary>Returns whether the chunk that begins with a prefix is the object's last.</summary>
    public static bool IsLast(ReadOnlySpan<byte> prefix) => (BinaryPrimitives.ReadUInt32LittleEndian(prefix) & LastFlag) != 0;

    /// <summary>Returns the length of the chunk that begins with a prefix; null if no chunk can be that long.</summary>
    public int? LengthOf(ReadOnlySpan<byte> prefix) =>
        (BinaryPrimitives.ReadUInt32LittleEndian(prefix) & ~LastFlag) is var frameBytes and <= MaxFrameBytes
            ? PrefixBytes + (int)frameBytes + TrailerBytes
            : null;

    /// <summary>Writes the next chunk into a buffer of <see cref="MaxChunkBytes"/>, and returns its length.</summary>
    public int Encode(ReadOnlySpan<byte> content, bool isLast, Span<byte> chunk)
    {
        var frame = chunk.Slice(PrefixBytes, Compress(content, chunk.Slice(PrefixBytes, MaxFrameBytes)));
        var trailer = chunk.Slice(PrefixBytes + frame.Length, TrailerBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(chunk, (uint)frame.Length | (isLast ? LastFlag : 0));
        if (cipher is null)
        {
            _checksum = Crc32C.Continue(_checksum, chunk[..(PrefixBytes + frame.Length)]);
            BinaryPrimitives.WriteUInt32LittleEndian(trailer, _checksum);
        }
        else
        {
            cipher.Encrypt(NextNonce(stackalloc byte[NonceBytes]), frame, frame, trailer, chunk[..PrefixBytes]);
        }

        return PrefixBytes + frame.Length + TrailerBytes;
    }

    /// <summary>Verifies and decodes the next chunk, which it overwrites. Returns its content's length, or null.</summary>
    public int? Decode(Span<byte> chunk, Span<byte> content)
    {
        if (!TryVerify(chunk))
        {
            return null;
        }

        var decompressor = Decompressors.TryDequeue(out var pooled) ? pooled : new Decompressor();
        try
        {
            return decompressor.Unwrap(chunk[PrefixBytes..^TrailerBytes], content[..MaxContentBytes]);
        }
        catch (ZstdException)
        {
            return null;
        }
        finally
        {
            Decompressors.Enqueue(decompressor);
        }
    }

    public void Dispose() => cipher?.Dispose();

    private static int Compress(ReadOnlySpan<byte> content, Span<byte> frame)
    {
        if (!Compressors.TryDequeue(out var compressor))
        {
            compressor = new Compressor(Level);
            compressor.SetParameter(ZSTD_cParameter.ZSTD_c_checksumFlag, 1);
        }

        var length = compressor.Wrap(content, frame);
        Compressors.Enqueue(compressor);
        return length;
    }

    private bool TryVerify(Span<byte> chunk)
    {
        var trailer = chunk[^TrailerBytes..];
        if (cipher is null)
        {
            _checksum = Crc32C.Continue(_checksum, chunk[..^TrailerBytes]);
            return _checksum == BinaryPrimitives.ReadUInt32LittleEndian(trailer);
        }

        try
        {
            var frame = chunk[PrefixBytes..^TrailerBytes];
            cipher.Decrypt(NextNonce(stackalloc byte[NonceBytes]), frame, trailer, frame, chunk[..PrefixBytes]);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    private Span<byte> NextNonce(Span<byte> nonce)
    {
        nonce.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(nonce, _number++);
        return nonce;
    }
}
