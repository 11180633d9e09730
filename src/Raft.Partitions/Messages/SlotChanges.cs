using Raft.Actors.Protocol.Serialization;

namespace Raft.Partitions.Messages;

/// <summary>
/// Encodes the result of <see cref="ReadSlotChanges"/> as a manifest followed by the message's wire format. JSON is not used,
/// because the changes of the largest command would not fit in a frame.
/// </summary>
internal static class SlotChanges
{
    public static byte[] Write(IRaftReply response, PayloadCodec codec)
    {
        var format = MessageTable.ByType[response.GetType()];
        var writer = new WireWriter(0);
        writer.Text(format.Manifest);
        format.Write(ref writer, response, codec);
        return writer.ToArray();
    }

    public static object Read(ReadOnlyMemory<byte> bytes, PayloadCodec codec)
    {
        var reader = new WireReader(bytes);
        return MessageTable.ByManifest[reader.Text()].Read(ref reader, codec);
    }
}
