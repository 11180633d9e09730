using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Rows;

namespace Raft.Tables.Transactions;

/// <summary>Runs one of the library's own commands, which are bytes in the <see cref="EffectFormat"/>.</summary>
internal abstract class LibraryCommand(OpenTransaction open)
    : TransactionBody(open, EffectFormat.NameOf(open.Input.Command.Bytes));

/// <summary>Begins the epoch that is due, and records this release's schemas.</summary>
internal sealed class EpochStart(OpenTransaction open) : LibraryCommand(open)
{
    public override object? Run()
    {
        Machine.RunDueEpoch(Transaction, Input);
        Machine.Schema.Record(Transaction);
        return null;
    }
}

/// <summary>Indexes or migrates the next rows.</summary>
internal sealed class BackfillStep(OpenTransaction open) : LibraryCommand(open)
{
    private const int MaxBytes = 256 * 1024;
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMilliseconds(20);

    public override WriteKind Kind => WriteKind.Backfill;

    public override object? Run()
    {
        // The last row of a step may grow, and gains index entries.
        var maxBytes = Math.Min(MaxBytes, Input.MaxBytes / 8);
        var clock = Input.Clock;
        var end = clock?.HighResMonotonicClock + MaxDuration;
        Machine.GetBackfill(Input.Level).Run(Transaction, maxBytes, () => clock?.HighResMonotonicClock >= end);
        return null;
    }
}

/// <summary>Records attempts, or an operator's retry, drop or pause.</summary>
internal sealed class EffectUpdate(OpenTransaction open) : LibraryCommand(open)
{
    public override WriteKind Kind => WriteKind.Bookkeeping;

    public override object? Run()
    {
        if (EffectChangeFormat.ReadChanges(Input.Command.Bytes) is { } changes)
        {
            return changes.Count(change => EffectChanges.TryApply(Transaction, change, Input.LogTime));
        }

        if (EffectChangeFormat.ReadPause(Input.Command.Bytes.Span) is var (kinds, isPaused))
        {
            Transaction.Write(EffectControl.Read(Transaction).WithPause(kinds, isPaused).ToRow());
        }

        return null;
    }
}

/// <summary>Changes nothing. It stands for the command of a timer that was cancelled, replaced or fired meanwhile.</summary>
internal sealed class IgnoredCommand(OpenTransaction open) : LibraryCommand(open)
{
    public override WriteKind Kind => WriteKind.Bookkeeping;

    public override object? Run() => null;
}

/// <summary>Deletes the oldest idempotency keys that have expired.</summary>
internal sealed class KeySweep(OpenTransaction open) : LibraryCommand(open)
{
    private const int MaxBytes = 64 * 1024;

    public override WriteKind Kind => WriteKind.Bookkeeping;

    public override object? Run()
    {
        // A leader whose clock alone is ahead must not forget keys early.
        var now = Input.ReachedTime ?? throw new CommandRefusedException(new Unavailable("no majority has reported its clock"));
        var retention = (long)Input.IdempotencyRetention.TotalMilliseconds;
        var maxBytes = Math.Min(MaxBytes, Input.MaxBytes / 2);
        foreach (var age in IdempotencyRecord.ReadAges(Transaction))
        {
            // Forget a key only if it has expired by both clocks. The wall clock may have been behind when the key was stored,
            // and a restore may make the log time jump ahead.
            var (timestamp, logTime) = IdempotencyRecord.TimesOf(age);
            var elapsed = Math.Min(now - timestamp, Input.LogTime - logTime);
            if (elapsed < retention || Transaction.Bytes >= maxBytes)
            {
                break;
            }

            IdempotencyRecord.Delete(Transaction, age);
        }

        return null;
    }
}
