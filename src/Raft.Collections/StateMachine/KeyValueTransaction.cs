using Raft.Actors.Protocol.Primitives;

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

    public static bool IsTransaction(ReadOnlySpan<byte> bytes) => KeyValueCommandCodec.Is(Kind, bytes);

    public static byte[] Encode(IEnumerable<KeyValueCommand> commands)
    {
        var parts = commands.Select(static command => KeyValueCommandCodec.Encode(command)).ToArray();
        var writer = new WireWriter(0);
        writer.Byte(KeyValueCommandCodec.FormatVersion);
        writer.Byte(Kind);
        writer.Index(parts.Length);
        foreach (var part in parts)
        {
            writer.Bytes(part);
        }

        return writer.ToArray();
    }

    /// <summary>
    /// Decodes bytes for which <see cref="IsTransaction"/> returns true. The error message is identical on every replica.
    /// </summary>
    public static bool TryDecode(ReadOnlyMemory<byte> bytes, out ImmutableArray<KeyValueCommand> commands, out string error)
    {
        commands = [];
        if (KeyValueFields.ReadOrDefault(bytes, KeyValueCommandCodec.FormatVersion, Read) is not { } read)
        {
            error = $"the transaction is malformed or has more than {KeyValueLimits.MaxTransactionKeys} keys";
            return false;
        }

        var keys = new SortedSet<KeyValueEntry>(KeyOrder.Instance);
        if (!Array.TrueForAll(read, command => keys.Add(KeyValueEntry.Probe(command.Key))))
        {
            error = "the transaction names a key twice";
            return false;
        }

        commands = [.. read];
        error = string.Empty;
        return true;
    }

    private static KeyValueCommand[]? Read(ref WireReader reader)
    {
        var kind = reader.Byte();
        var count = reader.Int();
        if (kind != Kind || count > KeyValueLimits.MaxTransactionKeys)
        {
            return null;
        }

        var commands = new KeyValueCommand[count];
        for (var i = 0; i < count; i++)
        {
            if (!KeyValueCommandCodec.TryDecode(reader.Bytes(), out commands[i], out _))
            {
                return null;
            }
        }

        return commands;
    }
}
