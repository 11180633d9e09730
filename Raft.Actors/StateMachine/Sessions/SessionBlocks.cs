using System.Buffers;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.StateMachine.Sessions;

/// <summary>
/// Stores the session table in the library's section of a snapshot. The table is captured at the same index as the
/// application's state and restored with it, so a command applied before the snapshot is not applied again after it.
/// </summary>
internal static class SessionBlocks
{
    private const int BlockBytes = 1024 * 1024;

    /// <summary>
    /// Serializes the session table into snapshot blocks. The blocks are a copy, so later commands do not change them.
    /// </summary>
    public static ImmutableArray<ReadOnlyMemory<byte>> Write(SessionTable table)
    {
        var writer = new WireWriter(1024);
        table.Write(ref writer);
        ReadOnlyMemory<byte> bytes = writer.ToArray();
        var blocks = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>();
        for (var from = 0; from < bytes.Length; from += BlockBytes)
        {
            blocks.Add(bytes.Slice(from, Math.Min(BlockBytes, bytes.Length - from)));
        }

        return blocks.ToImmutable();
    }

    /// <summary>
    /// Starts restoring a session table from snapshot blocks. The table takes effect only when the restore completes.
    /// </summary>
    /// <param name="codec">The codec for the retained results.</param>
    /// <param name="complete">Receives the restored table.</param>
    public static IStateMachineRestore BeginRestore(PayloadCodec codec, Action<SessionTable> complete) =>
        new Restore(codec, complete);

    private sealed class Restore(PayloadCodec codec, Action<SessionTable> complete) : IStateMachineRestore
    {
        private readonly ArrayBufferWriter<byte> _buffer = new();

        public void Add(ReadOnlyMemory<byte> block) => _buffer.Write(block.Span);

        public void Check() => _ = SessionTable.Read(_buffer.WrittenSpan, codec);

        public void Complete() => complete(SessionTable.Read(_buffer.WrittenSpan, codec));

        public void Dispose()
        {
            // Nothing to release: the buffer is managed memory.
        }
    }
}
