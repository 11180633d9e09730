namespace Raft.Collections.StateMachine;

/// <summary>
/// Encodes and decodes a list of commands that is applied atomically. The layout is: format version, <see cref="Kind"/>, the
/// number of commands, and each command as encoded by <see cref="KeyValueCommandCodec"/>. Each key occurs only once, so the
/// order is irrelevant.
/// </summary>
internal static class KeyValueTransaction
{
    // Stored in the byte where a single command has its KeyValueCommandKind.
    private const byte Kind = 128;

    public static bool IsTransaction(ReadOnlySpan<byte> bytes) => bytes is [KeyValueCommandCodec.FormatVersion, Kind, ..];

    public static byte[] Encode(IEnumerable<KeyValueCommand> commands)
    {
        var parts = commands.Select(static command => KeyValueCommandCodec.Encode(command)).ToArray();
        var bytes = new byte[2 + sizeof(int) + parts.Sum(static part => ByteWriter.SizeOf(part))];
        var writer = new ByteWriter(bytes);
        writer.WriteByte(KeyValueCommandCodec.FormatVersion);
        writer.WriteByte(Kind);
        writer.WriteInt32(parts.Length);
        foreach (var part in parts)
        {
            writer.WriteBytes(part);
        }

        return bytes;
    }

    /// <summary>
    /// Decodes bytes for which <see cref="IsTransaction"/> returns true. The error message is identical on every replica.
    /// </summary>
    public static bool TryDecode(ReadOnlyMemory<byte> bytes, out ImmutableArray<KeyValueCommand> commands, out string error)
    {
        commands = [];
        var reader = new ByteReader(bytes[2..]);
        if (!reader.TryReadInt32(out var count) || count is < 0 or > KeyValueLimits.MaxTransactionKeys)
        {
            error = $"the transaction is cut off or has more than {KeyValueLimits.MaxTransactionKeys} keys";
            return false;
        }

        var read = ImmutableArray.CreateBuilder<KeyValueCommand>();
        var keys = new SortedSet<KeyValueEntry>(KeyOrder.Instance);
        while (read.Count < count)
        {
            error = "the transaction is cut off";
            if (!reader.TryReadBytes(0, KeyValueLimits.MaxCommandBytes, out var part)
                || !KeyValueCommandCodec.TryDecode(part, out var command, out error))
            {
                return false;
            }

            if (!keys.Add(KeyValueEntry.Probe(command.Key)))
            {
                error = "the transaction names a key twice";
                return false;
            }

            read.Add(command);
        }

        commands = read.DrainToImmutable();
        error = reader.AtEnd ? string.Empty : "the transaction is followed by bytes that do not belong to it";
        return reader.AtEnd;
    }
}
