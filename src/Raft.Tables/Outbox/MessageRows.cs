using System.Buffers.Binary;
using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;

namespace Raft.Tables.Outbox;

/// <summary>Converts outbox messages to rows, and back. Their payloads are slices of the rows.</summary>
internal static class MessageRows
{
    private const int PositionOffset = 1 + sizeof(long);
    private const int TimestampOffset = PositionOffset + sizeof(int);
    private const int MessageKeyLength = TimestampOffset + sizeof(long);

    /// <summary>Returns a key that sorts in the order sent.</summary>
    public static byte[] MessageKey(OutboxId id)
    {
        var key = new byte[MessageKeyLength];
        key[0] = (byte)RowKind.Outbox;
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(1), id.Number);
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(PositionOffset), id.Position);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(TimestampOffset), id.Timestamp);
        return key;
    }

    public static OutboxId MessageIdOf(ReadOnlySpan<byte> key) => key.Length == MessageKeyLength
        ? new OutboxId(
            BinaryPrimitives.ReadInt64BigEndian(key[1..]),
            BinaryPrimitives.ReadInt32BigEndian(key[PositionOffset..]),
            BinaryPrimitives.ReadInt64BigEndian(key[TimestampOffset..]))
        : throw new InvalidDataException($"the key of an outbox message has {key.Length} bytes, not {MessageKeyLength}");

    public static StoredRow ToRow(PendingMessage message)
    {
        var writer = new WireWriter(message.Payload.Length + 48);
        writer.Text(message.Group);
        writer.Text(message.Key);
        writer.Payload(message.Payload);
        SchemaRows.WriteId(ref writer, message.SchemaId);
        writer.Bool(message.HadHandler);
        writer.OptionalText(message.TraceParent);
        return StoredRow.Of(MessageKey(message.Id), writer.ToArray());
    }

    public static PendingMessage ReadMessage(StoredRow row)
    {
        var reader = new WireReader(row.Value);
        return new PendingMessage(MessageIdOf(row.KeySpan), reader.Text(), reader.Text(), reader.Payload())
        {
            SchemaId = reader.Bool() ? reader.Hash() : null,
            HadHandler = reader.Bool(),
            TraceParent = reader.OptionalText(),
        };
    }

    /// <summary>Reads a message together with its schema.</summary>
    public static PendingMessage ReadMessage(StoredRow row, IRowReader rows)
    {
        var message = ReadMessage(row);
        return message.SchemaId is { } id ? message with { Schema = SchemaRows.Read(rows, id) } : message;
    }

    public static byte[] RecordKey(OutboxId id) => [(byte)RowKind.Attempts, .. MessageKey(id).AsSpan(1)];

    public static StoredRow ToRow(OutboxId id, AttemptRecord record)
    {
        var writer = new WireWriter(64);
        EffectChangeFormat.Write(ref writer, record);
        return StoredRow.Of(RecordKey(id), writer.ToArray());
    }

    public static AttemptRecord ReadRecord(IRowReader rows, OutboxId id) =>
        rows.Seek(RecordKey(id), SeekMode.At) is { } row ? ReadRecord(row) : AttemptRecord.None;

    public static AttemptRecord ReadRecord(StoredRow row)
    {
        var reader = new WireReader(row.Value);
        return EffectChangeFormat.ReadRecord(ref reader);
    }
}
