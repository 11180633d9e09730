using System.Buffers;
using System.IO.Compression;

namespace Raft.Actors.Protocol.Primitives;

/// <summary>Compresses the chunks of a snapshot or a state for the network. Nothing is stored in this form.</summary>
internal static class ChunkCompression
{
    // A peer's message must not make this server allocate much more than the message's own size.
    private const int MaxChunkBytes = 1024 * 1024;

    private const int Quality = 1;
    private const int WindowBits = 18;

    /// <summary>Returns the compressed chunk; empty if the chunk is too large, or does not shrink by an eighth.</summary>
    public static ReadOnlyMemory<byte> TryCompress(ReadOnlySpan<byte> chunk)
    {
        if (chunk.Length > MaxChunkBytes)
        {
            return default;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(chunk.Length);
        var fits = BrotliEncoder.TryCompress(chunk, buffer.AsSpan(0, chunk.Length / 8 * 7), out var length, Quality, WindowBits);
        var compressed = fits ? buffer[..length] : null;
        ArrayPool<byte>.Shared.Return(buffer);
        return compressed;
    }

    /// <exception cref="MalformedMessageException">The bytes are not a compressed chunk of that length.</exception>
    public static ReadOnlyMemory<byte> Decompress(ReadOnlySpan<byte> compressed, int length)
    {
        var chunk = length <= MaxChunkBytes ? new byte[length] : null;
        return chunk is not null && BrotliDecoder.TryDecompress(compressed, chunk, out var written) && written == length
            ? chunk
            : throw new MalformedMessageException($"a compressed chunk does not have the stated {length} bytes");
    }
}
