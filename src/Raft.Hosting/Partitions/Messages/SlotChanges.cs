using Raft.Actors.Serialization;

namespace Raft.Partitions.Messages;

/// <summary>
/// The answer to <see cref="ReadSlotChanges"/> as the result of a query: the manifest and the bytes that it has as a message. In
/// JSON the largest command's changes would not fit a frame.
/// </summary>
internal static class SlotChanges
{
    public static byte[] Write(IRaftReply answer, PayloadCodec codec)
    {
        var format = MessageTable.ByType[answer.GetType()];
        var writer = new WireWriter(0);
        writer.Text(format.Manifest);
        format.Write(ref writer, answer, codec);
        return writer.ToArray();
    }

    public static object Read(ReadOnlyMemory<byte> bytes, PayloadCodec codec)
    {
        var reader = new WireReader(bytes);
        return MessageTable.ByManifest[reader.Text()].Read(ref reader, codec);
    }
}
