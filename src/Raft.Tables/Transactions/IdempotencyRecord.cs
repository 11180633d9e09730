using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;
using Raft.Tables.Tables;

namespace Raft.Tables.Transactions;

/// <summary>The command and result of an idempotency key. It is a row, so snapshots and backups take it along.</summary>
/// <param name="Fingerprint">The hashes of the command.</param>
/// <param name="Result">The command's result.</param>
/// <param name="ResultType">The hash of the name of the result's declared type.</param>
/// <param name="SchemaId">The ID of the result's schema; null if the result is no object.</param>
/// <param name="RowVersion">The last migration of the tables whose rows the result may contain.</param>
internal sealed record IdempotencyRecord(
    CommandFingerprint Fingerprint, EncodedPayload Result, ReadOnlyMemory<byte> ResultType, ulong? SchemaId, int RowVersion)
{
    private const int HashBytes = 16;
    private const int LogTimeOffset = 1 + sizeof(long);
    private const int HashOffset = LogTimeOffset + sizeof(long);

    public static byte[] Hash(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text))[..HashBytes];

    public static IdempotencyRecord? Find(IRowReader rows, byte[] keyHash)
    {
        if (rows.Seek(KeyOf(keyHash), SeekMode.At) is not { } row)
        {
            return null;
        }

        var reader = new WireReader(row.Value);
        var fingerprint = new CommandFingerprint(reader.Bytes(), reader.Bytes());
        return new IdempotencyRecord(
            fingerprint, reader.Payload(), reader.Bytes(), reader.Bool() ? reader.Hash() : null, reader.Int());
    }

    /// <summary>Lazily reads the rows of the kind <see cref="RowKind.IdempotencyAge"/>, the oldest first.</summary>
    public static IEnumerable<StoredRow> ReadAges(IRowReader rows) => KeyRange.All.Read(rows, [(byte)RowKind.IdempotencyAge]);

    public static (long Timestamp, long LogTime) TimesOf(StoredRow age) => age.KeySpan.Length == HashOffset + HashBytes
        ? (BinaryPrimitives.ReadInt64BigEndian(age.KeySpan[1..]),
            BinaryPrimitives.ReadInt64BigEndian(age.KeySpan[LogTimeOffset..]))
        : throw new InvalidDataException("the age of an idempotency key is malformed");

    public static void Delete(Transaction transaction, StoredRow age)
    {
        transaction.Delete(KeyOf(age.KeySpan[HashOffset..]));
        transaction.Delete(age.KeySpan);
    }

    public void Store(Transaction transaction, byte[] keyHash, long timestamp, long logTime)
    {
        var writer = new WireWriter(Result.Length + 80);
        writer.Bytes(Fingerprint.Full.Span);
        writer.Bytes(Fingerprint.WithoutDefaults.Span);
        writer.Payload(Result);
        writer.Bytes(ResultType.Span);
        SchemaRows.WriteId(ref writer, SchemaId);
        writer.Index(RowVersion);
        transaction.Put(KeyOf(keyHash), writer.ToArray());

        Span<byte> times = stackalloc byte[2 * sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(times, Math.Max(0, timestamp));
        BinaryPrimitives.WriteInt64BigEndian(times[sizeof(long)..], Math.Max(0, logTime));
        transaction.Put([(byte)RowKind.IdempotencyAge, .. times, .. keyHash], []);
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> keyHash) => [(byte)RowKind.Idempotency, .. keyHash];
}
