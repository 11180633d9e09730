namespace Raft.Collections.StateMachine;

/// <summary>
/// Marks the puts that say <see cref="KeyValueCommand.IsPermanent"/>, by one bit for each position in the command's extensions.
/// Every release and level ignores what it does not know there, so a program can say it before and after its group has risen.
/// </summary>
internal static class PermanentPuts
{
    public static Apply CreateRequest(in KeyValueCommand command) =>
        new(KeyValueCommandCodec.Encode(command)) { Extensions = command.IsPermanent ? new byte[] { 1 } : default };

    public static Apply CreateTransaction(IReadOnlyList<KeyValueCommand> commands)
    {
        var bits = new byte[(commands.Count + 7) / 8];
        for (var position = 0; position < commands.Count; position++)
        {
            bits[position / 8] |= (byte)((commands[position].IsPermanent ? 1 : 0) << (position % 8));
        }

        return new(KeyValueTransaction.Encode(commands)) { Extensions = bits.AsMemory().TrimEnd((byte)0) };
    }

    public static bool Contains(ReadOnlySpan<byte> extensions, int position) =>
        position / 8 < extensions.Length && (extensions[position / 8] & (1 << (position % 8))) != 0;
}
