using System.Buffers.Binary;
using Raft.Persistence.Store;

namespace Raft.Persistence.Transfer;

/// <summary>
/// The progress of an entity store: its last event position, and its count of all other changes. Within one Raft log, these
/// two numbers determine the state's content. The default value is the empty state.
/// </summary>
internal readonly record struct StateMark(long Position, long Stamp)
{
    private const int Size = 17;

    public static StateMark Of(Totals totals) => new(totals.LastPosition, totals.Changes);

    /// <summary>
    /// Decodes the progress that the receiver of a state transfer reported. Bytes that this version cannot decode are treated
    /// as the empty state, which results in a full transfer.
    /// </summary>
    public static StateMark Read(ReadOnlySpan<byte> bytes) =>
        bytes.Length == Size && bytes[0] == TransferFormat.Version
        && new StateMark(BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[9..]))
            is { Position: >= 0, Stamp: >= 0 } mark
            ? mark
            : default;

    public bool IsAtLeast(StateMark other) => Position >= other.Position && Stamp >= other.Stamp;

    public byte[] ToBytes()
    {
        var bytes = new byte[Size];
        bytes[0] = TransferFormat.Version;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), Position);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(9), Stamp);
        return bytes;
    }
}
