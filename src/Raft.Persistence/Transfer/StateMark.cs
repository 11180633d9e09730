using System.Buffers.Binary;
using Raft.Persistence.Store;

namespace Raft.Persistence.Transfer;

/// <summary>How far a state is. Within one log, these two numbers tell all that it has. The default is the empty state.</summary>
internal readonly record struct StateMark(long Position, long Stamp)
{
    private const int Size = 17;

    public static StateMark Of(Totals totals) => new(totals.LastPosition, totals.Changes);

    /// <summary>Bytes that this version cannot read stand for the empty state, which gets everything.</summary>
    public static StateMark Read(ReadOnlySpan<byte> bytes) =>
        bytes is { Length: Size } and [TransferFormat.Version, ..]
        && new StateMark(BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[9..]))
            is { Position: >= 0, Stamp: >= 0 } mark
            ? mark
            : default;

    public bool Reaches(StateMark other) => Position >= other.Position && Stamp >= other.Stamp;

    public byte[] ToBytes()
    {
        var bytes = new byte[Size];
        bytes[0] = TransferFormat.Version;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), Position);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(9), Stamp);
        return bytes;
    }
}
