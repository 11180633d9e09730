using System.Buffers.Binary;
using System.Buffers.Text;
using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.StateMachine.Tables;

/// <summary>
/// The text of a position in a range. Any bytes are a position, so without a checksum, a truncated or mistyped cursor would skip
/// or repeat rows in silence.
/// </summary>
internal static class PageCursor
{
    public static string Encode(ReadOnlySpan<byte> position)
    {
        byte[] bytes = [0, 0, 0, 0, .. position];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Crc32C.Of(position));
        return Base64Url.EncodeToString(bytes);
    }

    /// <exception cref="ArgumentException"><see cref="Encode"/> did not return this text.</exception>
    public static byte[] Decode(string cursor)
    {
        if (Base64Url.IsValid(cursor, out var length) && length > sizeof(uint))
        {
            var position = Base64Url.DecodeFromChars(cursor)[sizeof(uint)..];
            if (Encode(position) == cursor)
            {
                return position;
            }
        }

        throw new ArgumentException("the cursor is malformed; pass the previous page's Next, or null", nameof(cursor));
    }
}
