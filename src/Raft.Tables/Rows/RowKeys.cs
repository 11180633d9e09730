using System.Runtime.CompilerServices;
using System.Text;

namespace Raft.Tables.Rows;

/// <summary>The first byte of a row's key. The values are part of the log and snapshot formats.</summary>
internal enum RowKind : byte
{
    /// <summary>The one row with the last transaction number, and the epoch that the application has yet to see.</summary>
    Header = 1,

    /// <summary>The one row with the state's members that are not tables.</summary>
    Root = 2,

    /// <summary>The description of a table, by its name.</summary>
    Catalog = 3,

    /// <summary>The number of rows in a table, by its name.</summary>
    Count = 4,

    /// <summary>A pending timer, by its name.</summary>
    Timer = 5,

    /// <summary>An undelivered message, in the order sent.</summary>
    Outbox = 6,

    /// <summary>An application's row, by its table's name and its key.</summary>
    Table = 7,

    /// <summary>An index entry, by the index's ID, the indexed value and the row's key.</summary>
    Index = 8,

    /// <summary>A schema by its ID, or the IDs for a table or the root row by the start of their keys.</summary>
    Schema = 9,

    /// <summary>The attempts to deliver a message, by its ID. They are apart from it, because it may be large.</summary>
    Attempts = 10,

    /// <summary>The one row that says whether timers and the outbox are paused.</summary>
    EffectControl = 11,

    /// <summary>The one row that names the build which wrote last, and how far it has verified and backfilled the rows.</summary>
    Writer = 12,

    /// <summary>A command's result, by the hash of its idempotency key.</summary>
    Idempotency = 13,

    /// <summary>An empty row for each such result, by the timestamp and log time of its command, and that hash.</summary>
    IdempotencyAge = 14,
}

/// <summary>Creates the keys of rows.</summary>
internal static class RowKeys
{
    /// <summary>The name under which operators see the root row among the tables.</summary>
    public const string RootTable = ".state";

    public static ReadOnlySpan<byte> Header => [(byte)RowKind.Header];

    public static ReadOnlySpan<byte> Root => [(byte)RowKind.Root];

    public static Comparer<ReadOnlyMemory<byte>> Order { get; } =
        Comparer<ReadOnlyMemory<byte>>.Create(static (left, right) => left.Span.SequenceCompareTo(right.Span));

    public static RowKind KindOf(ReadOnlySpan<byte> key) => key.IsEmpty ? default : (RowKind)key[0];

    public static byte[] Named(RowKind kind, string name) => [(byte)kind, .. Encoding.UTF8.GetBytes(name)];

    /// <summary>Returns the start of all keys of a table.</summary>
    public static byte[] TablePrefix(string table) => [.. Named(RowKind.Table, table), 0];

    /// <summary>Returns the part of a key that names its table, or the root row; empty for the library's own rows.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static ReadOnlySpan<byte> TablePrefixOf(ReadOnlySpan<byte> key) => KindOf(key) switch
    {
        RowKind.Root => Root,
        RowKind.Table => key[..(key.IndexOf((byte)0) + 1)],
        _ => [],
    };

    public static string TableOf(ReadOnlySpan<byte> key) =>
        TablePrefixOf(key) is [_, .. var name, 0] ? Encoding.UTF8.GetString(name) : RootTable;
}
