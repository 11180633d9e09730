using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Storage.Log;

/// <summary>A skip: a log entry that excludes an earlier entry from being applied.</summary>
/// <param name="At">The index of the skip entry itself.</param>
/// <param name="Index">The index of the skipped entry.</param>
/// <param name="Term">The term of the skipped entry.</param>
internal readonly record struct SkippedEntry(long At, long Index, long Term)
{
    /// <summary>Encodes the payload of a skip entry.</summary>
    internal static EncodedPayload Encode(long index, long term)
    {
        var writer = new WireWriter(32);
        writer.Byte(StoredFormats.Skip.Written);
        writer.Index(index);
        writer.Index(term);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    /// <summary>Decodes a skip entry.</summary>
    /// <exception cref="MalformedMessageException">The payload is malformed or has a later format version.</exception>
    internal static SkippedEntry Of(LogEntry entry)
    {
        var reader = new WireReader(entry.Data.Bytes);
        StoredFormats.Skip.Check(reader.Byte());
        var skipped = new SkippedEntry(entry.Index, reader.Index(), reader.Index());
        reader.End();
        return skipped;
    }
}
