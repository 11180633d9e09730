using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Raft.Actors.Protocol.Stored;

namespace Raft.Tables.Rows;

/// <summary>
/// The snapshot of a typed state machine: a signature, each row with its length, and a length of zero. Blocks end between rows.
/// Replicas hold the same bytes whatever their release, so the snapshot is its own canonical form.
/// </summary>
internal sealed class RowSnapshot(IStoreView view) : ICanonicalSnapshot
{
    private const int BlockBytes = 48 * 1024;

    public string Format => "rows/4";

    private static readonly byte[] Signature = Encoding.ASCII.GetBytes($"rows/{StoredFormats.Rows.Written}\n");

    public static bool IsFirstBlock(ReadOnlySpan<byte> block) => block.StartsWith(Signature);

    public IEnumerable<ReadOnlyMemory<byte>> Blocks()
    {
        var block = new ArrayBufferWriter<byte>();
        block.Write(Signature);
        foreach (var row in view.Read())
        {
            WriteWithLength(block, row.Verify().Bytes.Span);
            if (block.WrittenCount >= BlockBytes)
            {
                yield return block.WrittenMemory;
                block.ResetWrittenCount();
            }
        }

        WriteWithLength(block, []);
        yield return block.WrittenMemory;
    }

    public void Dispose() => view.Dispose();

    private static void WriteWithLength(ArrayBufferWriter<byte> block, ReadOnlySpan<byte> row)
    {
        BinaryPrimitives.WriteInt32LittleEndian(block.GetSpan(sizeof(int)), row.Length);
        block.Advance(sizeof(int));
        block.Write(row);
    }

    /// <summary>Reads a snapshot into a new store, row by row. It runs none of the application's code.</summary>
    /// <param name="onRow">Sees each row, and may throw to reject the snapshot.</param>
    /// <param name="install">Receives the complete store; null to keep no rows.</param>
    internal sealed class Reader(Action<StoredRow> onRow, Action<IRowStore>? install) : IStateMachineRestore, IRestoreCheck
    {
        private readonly MemoryRowStore? _store = install is null ? null : new();
        private bool _hasBegun;

        public bool HasEnded { get; private set; }

        /// <summary>Given the complete store, returns why this release cannot use it; null if that is not asked.</summary>
        public Func<IRowStore, string?>? Compare { get; init; }

        /// <summary>Given the complete store, returns why a deploy would be refused on it; null if that is not asked.</summary>
        public Func<IRowStore, string?>? CheckDeploy { get; init; }

        public string? FindConflict() => Compare?.Invoke(_store!);

        public string? FindDoubt() => CheckDeploy?.Invoke(_store!);

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public void Add(ReadOnlyMemory<byte> block)
        {
            var rest = _hasBegun ? block.Span : SkipSignature(block.Span);
            _hasBegun = true;
            while (!rest.IsEmpty)
            {
                if (HasEnded || !BinaryPrimitives.TryReadInt32LittleEndian(rest, out var length)
                    || (uint)length > rest.Length - sizeof(int))
                {
                    throw new InvalidDataException("a block of the snapshot does not consist of whole rows");
                }

                HasEnded = length == 0;
                if (!HasEnded)
                {
                    var row = StoredRow.Parse(rest.Slice(sizeof(int), length));
                    _store?.Append(row);
                    onRow(row);
                }

                rest = rest[(sizeof(int) + length)..];
            }
        }

        public void Check()
        {
            if (!HasEnded)
            {
                throw new InvalidDataException("the snapshot is truncated: its last rows are missing");
            }
        }

        public void Complete()
        {
            Check();
            install?.Invoke(_store!);
        }

        public void Dispose()
        {
        }

        private static ReadOnlySpan<byte> SkipSignature(ReadOnlySpan<byte> block) => IsFirstBlock(block)
            ? block[Signature.Length..]
            : throw new InvalidDataException(
                "the snapshot does not hold the rows of a TypedStateMachine<TState>: it is from another kind of state machine, "
                + "or from another release of RaftAkka");
    }
}
