using Raft.Actors.Protocol.Primitives;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>The single row of the <c>state</c> table, which every commit updates.</summary>
/// <param name="Totals">The state's counters.</param>
/// <param name="Generation">The number of times this server's entire state has been replaced.</param>
/// <param name="HeadsTo">The event position up to which the <c>entity</c> table reflects all events.</param>
/// <param name="Backlog">The estimated cost, in bytes, of reading the events after that position at startup.</param>
/// <param name="Hash">
/// The sum of the <see cref="RowHash"/> of all rows, including deleted events that await cleanup. Cached entity metadata is
/// hashed instead of its stale rows.
/// </param>
internal readonly record struct StateRow(Totals Totals, long Generation, long HeadsTo, long Backlog, ulong Hash)
{
    public static StateRow Read(Database database)
    {
        using var row = database["SELECT * FROM state"];
        row.Expect("its state");
        var gaps = WireReader.FromSpan(row.Bytes(8));
        var totals = new Totals(row[0], row[1], row[2], OffsetGaps.Read(ref gaps), TermGap.Read(ref gaps));
        return new(totals, row[3], row[4], row[5], (ulong)row[7]);
    }

    public static byte[] ReadBookmark(Database database)
    {
        using var row = database["SELECT bookmark FROM state"];
        row.Expect("its state");
        return row.Bytes(0).ToArray();
    }

    public void Write(Database database, ReadOnlySpan<byte> bookmark)
    {
        var gaps = new WireWriter(16);
        Totals.Gaps.Write(ref gaps);
        Totals.TermGap.Write(ref gaps);
        database["""
            UPDATE state SET entities = ?, last_position = ?, changes = ?, generation = ?, heads_to = ?, backlog = ?,
                bookmark = ?, hash = ?, gaps = ?
            """]
            .With(Totals.Entities).With(Totals.LastPosition).With(Totals.Changes).With(Generation).With(HeadsTo).With(Backlog)
            .With(bookmark).With((long)Hash).With(gaps.ToArray()).Run();
    }
}
