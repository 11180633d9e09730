using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Releases;

/// <summary>
/// Stores what the leader's <see cref="DataCheck"/> has found: it rewrites the rows whose index entries differ or whose migration
/// has begun, in small transactions, and then records in the <see cref="WriterStamp"/> that the state is verified.
/// </summary>
/// <param name="schema">This build's declarations.</param>
/// <param name="check">This build's check of the applied rows.</param>
/// <param name="level">How this server stores rows.</param>
internal readonly struct Backfill(StateSchema schema, DataCheck check, SchemaLevel level)
{
    private const int MaxRowsPerStep = 512;

    /// <summary>Whether a step would change anything.</summary>
    public bool IsDue
    {
        get
        {
            if (!check.IsComplete || check.Stamp is null)
            {
                return false;
            }

            var stamp = Adopt(check.Stamp);
            return !ReferenceEquals(stamp, check.Stamp) || stamp.BackfillFrom is not null || (!stamp.IsVerified && CanVerify);
        }
    }

    private bool CanVerify =>
        check is { IsComplete: true, HasCorrections: false, IsDeferred: false, Findings.ConcernRows: false };

    /// <summary>Lists the tables that have rows left to visit, in the order in which they are visited.</summary>
    public IEnumerable<(TableDefinition Table, bool IsMigration, long VisitedRows)> ListRemaining() =>
        check.Stamp is { } stamp ? ListRemaining(Adopt(stamp)) : [];

    /// <summary>Estimates the bytes by which storing the remaining index entries makes the state grow.</summary>
    public long MeasureRemaining(TableSizes sizes)
    {
        var known = check;
        return ListRemaining()
            .Sum(work => known.MeasureIndexGrowth(work.Table, sizes.CountRows(work.Table.Prefix) - work.VisitedRows));
    }

    /// <summary>
    /// Adds an updated <see cref="WriterStamp"/> to a transaction, so that the state names this build as its last writer. Does
    /// nothing if the stored stamp is up to date.
    /// </summary>
    public void Stamp(Transaction transaction)
    {
        if (check.Stamp is { } applied && ReferenceEquals(Adopt(applied), applied))
        {
            return;
        }

        var stored = WriterStamp.Read(transaction);
        var stamp = stored is null ? CreateFirst() : Adopt(stored);
        if (!ReferenceEquals(stamp, stored))
        {
            Write(transaction, stamp, stored);
        }
    }

    /// <summary>Runs the next step.</summary>
    /// <param name="transaction">The step's transaction.</param>
    /// <param name="maxBytes">The size of the writes after which to stop.</param>
    /// <param name="isTimeUp">Returns whether to stop, because the application's functions may be slow.</param>
    public void Run(Transaction transaction, int maxBytes, Func<bool> isTimeUp)
    {
        // A restore may have replaced the state since the step was proposed.
        if (!check.AreRowsChecked || WriterStamp.Read(transaction) is not { } stored)
        {
            return;
        }

        var stamp = Adopt(stored);
        if (ListRemaining(stamp).FirstOrDefault() is ({ } table, _, var visited))
        {
            stamp = Visit(transaction, table, stamp with { BackfilledRows = visited }, maxBytes, isTimeUp);
        }
        else
        {
            stamp = Finish(stamp);
        }

        Write(transaction, stamp, stored);
    }

    private void Write(Transaction transaction, WriterStamp stamp, WriterStamp? stored)
    {
        transaction.Write(stamp.ToRow());
        if (!level.HasConflict)
        {
            schema.RecordTables(transaction, isRollback: stored?.ServedBuilds.Contains(check.Build) == true);
        }
    }

    private WriterStamp CreateFirst()
    {
        var stamp = Adopt(new WriterStamp(check.Build, level.Version));
        return CanVerify ? Finish(stamp) : stamp;
    }

    private WriterStamp Finish(WriterStamp stamp)
    {
        stamp = stamp with { BackfillFrom = null, BackfilledRows = 0 };
        if (!CanVerify || stamp.HasSkippedRows)
        {
            return stamp;
        }

        var generations = check.Generations with { Stamp = stamp };
        return stamp with
        {
            IsVerified = true,
            MigrationGrowth = check.MigrationGrowth,
            CompleteIndexes = ListIndexes().ToImmutableSortedDictionary(static index => index, generations.Of),
            MigratedTo = level.Version,
        };
    }

    private IEnumerable<ulong> ListIndexes() =>
        schema.Tables.SelectMany(static table => table.Indexes, static (_, index) => index.Id);

    /// <summary>
    /// Returns the stamp that this server must store with its next write. Returns the same instance if nothing has to change.
    /// </summary>
    private WriterStamp Adopt(WriterStamp stamp)
    {
        if (stamp.Build != check.Build || stamp.Version != level.Version)
        {
            stamp = new WriterStamp(check.Build, level.Version)
            {
                IsVerified = stamp.IsVerified && stamp.Build == check.Build,
                ServedBuilds = stamp.ServedBuilds,
                CompleteIndexes = stamp.CompleteIndexes.RemoveRange(stamp.CompleteIndexes.Keys.Except(ListIndexes())),
                MigratedTo = Math.Min(stamp.MigratedTo, level.Version),
                MigrationGrowth = stamp.MigrationGrowth,
            };
        }

        if (level is { IsAdmitted: true, HasConflict: false } && stamp.ServedBuilds.LastOrDefault() != check.Build)
        {
            stamp = stamp.WithServed([check.Build]);
        }

        if (stamp is { HasSkippedRows: true, BackfillFrom: null } && check.IsComplete && !check.Findings.ConcernRows)
        {
            stamp = stamp with { HasSkippedRows = false, BackfillFrom = [] };
        }

        if (check.Generations.Differing is { IsEmpty: false } differing && differing.Overlaps(stamp.CompleteIndexes.Keys))
        {
            stamp = stamp with { CompleteIndexes = stamp.CompleteIndexes.RemoveRange(differing) };
        }

        return stamp;
    }

    private IEnumerable<(TableDefinition Table, bool IsMigration, long VisitedRows)> ListRemaining(WriterStamp stamp)
    {
        if (stamp.BackfillFrom is not { } from)
        {
            yield break;
        }

        foreach (var table in schema.Tables.OrderBy(static table => Convert.ToHexString(table.Prefix), StringComparer.Ordinal))
        {
            var isMigration = table.Rows.GetWrittenVersion(level.Version) > stamp.MigratedTo;
            var isCurrent = from.AsSpan().StartsWith(table.Prefix);
            var isAhead = from.AsSpan().SequenceCompareTo(table.Prefix) < 0;
            if ((isMigration || check.IsOutdated(table)) && (isCurrent || isAhead))
            {
                yield return (table, isMigration, isCurrent ? stamp.BackfilledRows : 0);
            }
        }
    }

    private WriterStamp Visit(
        Transaction transaction, TableDefinition table, WriterStamp stamp, int maxBytes, Func<bool> isTimeUp)
    {
        var open = transaction.Open(table);
        var from = stamp.BackfillFrom.AsSpan().StartsWith(table.Prefix) ? stamp.BackfillFrom![table.Prefix.Length..] : [];
        var count = 0;
        foreach (var row in KeyRange.All.StartingAt(from).Read(transaction, table.Prefix))
        {
            var bytes = check.HasFinding(row.KeySpan) ? row.Length : open.MeasureBackfill(row);
            var isFull = count == MaxRowsPerStep || transaction.Bytes + bytes > maxBytes;
            if (count > 0 && (isFull || isTimeUp()))
            {
                return stamp with { BackfillFrom = row.KeySpan.ToArray(), BackfilledRows = stamp.BackfilledRows + count };
            }

            // Such a row stays as it is until a command replaces it, or until a build arrives that can use it.
            if (check.HasFinding(row.KeySpan))
            {
                stamp = stamp with { HasSkippedRows = true };
            }
            else
            {
                open.Backfill(row);
            }

            count++;
        }

        // A table's prefix ends with a zero, so this is the first key after its rows.
        return stamp with { BackfillFrom = [.. table.Prefix[..^1], 1], BackfilledRows = 0 };
    }
}
