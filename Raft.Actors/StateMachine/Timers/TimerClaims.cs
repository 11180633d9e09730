using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Typed;

namespace Raft.Actors.StateMachine.Timers;

/// <summary>
/// Finds the timer whose handler kills its process, within one term. Such a timer is among the first that the next leader fires,
/// so that leader logs a claim before it fires them. A claim of an earlier term makes a timer a suspect, which fires alone.
/// </summary>
internal sealed class TimerClaims(ReplicaContext replica, ITransactionRouter router)
{
    private const int ClaimsPerTerm = 256;

    private readonly HashSet<(int Slot, TimerId Id, int Version)> _claims = [];
    private readonly List<Apply> _justClaimed = [];
    private readonly LogRateLimiter _logLimiter = new();

    /// <summary>Returns what to propose for the timers that are due: their firings, or claims that precede them.</summary>
    public List<Apply> Plan(List<Apply> firings)
    {
        var claimed = _justClaimed.FindAll(firing => Find(firing) is { IsClaimed: true });
        _justClaimed.Clear();
        if (claimed.Count > 0)
        {
            return claimed;
        }

        var due = firings.Select(Find).OfType<DueTimer>().ToList();
        if (ParkFatal(due) is [_, ..] parked)
        {
            return parked;
        }

        if (due is [{ Interruptions: > 0 } suspect, ..])
        {
            return [suspect.IsClaimed ? suspect.Firing : ClaimSuspect(suspect)];
        }

        var ordinary = due.TakeWhile(static one => one.Interruptions == 0).ToList();
        return _claims.Count < ClaimsPerTerm && ordinary is [{ IsClaimed: false }, ..]
            ? [.. ordinary.TakeWhile(static one => !one.IsClaimed).Select(Claim)]
            : ordinary.ConvertAll(static one => one.Firing);
    }

    private static Apply ToCommand(DueTimer due, AttemptRecord record)
    {
        var change = new EffectChange(EffectRows.TimerKey(due.Timer.Name), EffectAction.Record)
        {
            TimerNumber = due.Timer.Id.Number,
            Record = record with { Version = record.Version + 1 },
        };
        return new Apply(EffectChangeFormat.WriteChanges([change])) { Extensions = due.Firing.Extensions };
    }

    private DueTimer? Find(Apply firing)
    {
        var (id, name) = EffectFormat.ReadFireTimer((byte[])firing.Command)!.Value;
        if (router.FindTarget(firing.Extensions.Span) is not { } target
            || target.Machine.Rows.Timers.Find(name) is not { } timer || timer.Id != id)
        {
            return null;
        }

        var isClaimed = timer.Record.Unfinished > 0 && _claims.Contains((target.Slot, id, timer.Record.Version));
        return new DueTimer(firing, timer, target.Slot, isClaimed);
    }

    private List<Apply> ParkFatal(List<DueTimer> due)
    {
        var fatalTypes = router.Targets.SelectMany(static target => target.Machine.Rows.Timers.Fatal)
            .CountBy(static timer => timer.Type)
            .Where(static type => type.Value >= AttemptRecord.MaxFatalPerHandler)
            .Select(static type => type.Key)
            .ToList();
        var commands = new List<Apply>();
        foreach (var one in due)
        {
            if (one.Interruptions >= AttemptRecord.MaxUnfinished)
            {
                commands.Add(Park(one, AttemptRecord.FatalError));
            }
            else if (fatalTypes.Count > 0 && fatalTypes.Contains(one.Timer.Type))
            {
                commands.Add(Park(one, "it was not tried, because several timers with its command may have crashed a process"));
            }
        }

        return commands;
    }

    private Apply Park(DueTimer due, string error)
    {
        if (_logLimiter.ShouldLog(error, replica.Clock.HighResMonotonicClock, out var suppressed))
        {
            replica.Log.Error(
                "{Server} parked the timer '{Name}' ({Type}) until an operator retries or drops it: {Reason}{Suppressed}",
                replica.Settings.PersistenceId, due.Timer.Name, due.Timer.Type, error,
                LogRateLimiter.FormatSuppressed(suppressed));
        }

        return ToCommand(due, due.Timer.Record.WithError(error) with { IsParked = true });
    }

    private Apply ClaimSuspect(DueTimer due)
    {
        replica.Log.Warning(
            "{Server} found that a leader was lost while it fired the timer '{Name}' ({Type}), and tries it once more",
            replica.Settings.PersistenceId, due.Timer.Name, due.Timer.Type);
        return Claim(due);
    }

    private Apply Claim(DueTimer due)
    {
        var record = due.Timer.Record;
        _claims.Add((due.Slot, due.Timer.Id, record.Version + 1));
        _justClaimed.Add(due.Firing);
        return ToCommand(due, record with { Unfinished = record.Unfinished + 1 });
    }

    private sealed record DueTimer(Apply Firing, PendingTimer Timer, int Slot, bool IsClaimed)
    {
        /// <summary>The number of claims by earlier leaders.</summary>
        public int Interruptions => Timer.Record.Unfinished - (IsClaimed ? 1 : 0);
    }
}
