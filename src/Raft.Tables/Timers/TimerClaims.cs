using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;

namespace Raft.Tables.Timers;

/// <summary>
/// Detects a timer whose handler crashes the process, for example with a stack overflow. Such a crash leaves no trace in the log,
/// so each new leader would fire the same timer and crash too. There is one instance per term.
/// <para>
/// That timer is among the first that a new leader fires. So before the leader fires one of its first timers, it commits a
/// <i>claim</i>: a record that an attempt has begun. If a later leader finds a claim whose attempt never ended, the timer is a
/// <i>suspect</i>. A suspect fires alone, so that another crash identifies it, and the timer is then parked.
/// </para>
/// </summary>
/// <remarks>
/// A leader parks a timer only if the previous leader was lost. A leadership transfer or a restore also interrupts an attempt,
/// but is no evidence of a crash.
/// </remarks>
internal sealed class TimerClaims(ReplicaContext replica, Func<TimerTable> getTimers, long term)
{
    private const int ClaimsPerTerm = 256;
    private const int MaxBackoffMinutes = 60;

    private readonly Dictionary<TimerId, OwnClaim> _claims = [];
    private readonly Dictionary<string, TimeSpan> _parkedAtByType = new(StringComparer.Ordinal);
    private readonly List<Apply> _justClaimed = [];
    private readonly LogRateLimiter _logLimiter = new();

    /// <summary>Whether this leader has proposed a claim for a timer that has not fired yet.</summary>
    public bool HasOpenClaims => OpenClaims.Any();

    // A restore replaces the table.
    private TimerTable Timers => getTimers();

    private IEnumerable<OwnClaim> OpenClaims =>
        _claims.Values.Where(claim => Find(claim.Due.Firing)?.Timer.Record.Version <= claim.Record.Version);

    /// <summary>Records that the previous leader was lost, so that unfinished claims may now park their timers.</summary>
    public void Inherit() => Timers.InheritedInTerm = term;

    /// <summary>
    /// Returns the commands that withdraw this leader's open claims. Call it before a planned end of the leadership, or the next
    /// leader would take those claims for evidence of a crash.
    /// </summary>
    public List<Apply> Withdraw() =>
        [.. OpenClaims.Select(static claim => ToCommand(claim.Due, claim.Record with { Unfinished = claim.Due.Interruptions }))];

    /// <summary>Returns what to propose for the timers that are due: their firings, or claims that precede them.</summary>
    public List<Apply> Plan(List<Apply> firings, long logTime, bool mayClaim)
    {
        // The leadership is about to end, so no new claim may be made. Timers fire only if none of them needs a claim.
        if (!mayClaim && (_claims.Count < ClaimsPerTerm || firings.Exists(firing => Find(firing)?.Timer.Record.Unfinished > 0)))
        {
            return [];
        }

        var claimed = _justClaimed.FindAll(firing => Find(firing) is { IsClaimed: true });
        _justClaimed.Clear();
        if (claimed.Count > 0)
        {
            return claimed;
        }

        var due = firings.Select(Find).OfType<DueTimer>().ToList();
        if (SetAside(due, logTime) is [_, ..] changes)
        {
            return changes;
        }

        if (due is [{ Interruptions: > 0 } suspect, ..])
        {
            return [suspect.IsClaimed ? suspect.Firing : ClaimSuspect(suspect)];
        }

        var ordinary = due.TakeWhile(static timer => timer.Interruptions == 0).ToList();
        return _claims.Count < ClaimsPerTerm && ordinary is [{ IsClaimed: false }, ..]
            ? [.. ordinary.TakeWhile(static timer => !timer.IsClaimed).Select(Claim)]
            : ordinary.ConvertAll(static timer => timer.Firing);
    }

    private static Apply ToCommand(DueTimer due, AttemptRecord record, EffectAction action = EffectAction.Record)
    {
        var change = new EffectChange(TimerRows.TimerKey(due.Timer.Name), action)
        {
            TimerNumber = due.Timer.Id.Number,
            Record = record with { Version = record.Version + 1 },
        };
        return new Apply(EffectChangeFormat.WriteChanges([change]));
    }

    private DueTimer? Find(Apply firing)
    {
        var (id, name) = EffectFormat.ReadFireTimer((byte[])firing.Command)!.Value;
        if (Timers.Find(name) is not { } timer || timer.Id != id)
        {
            return null;
        }

        var record = timer.Record;
        var isClaimed = record.Unfinished > 0 && _claims.GetValueOrDefault(id)?.Record.Version == record.Version;
        var interruptions = record.Unfinished - (isClaimed ? 1 : 0);
        if (Timers.InheritedInTerm != term)
        {
            interruptions = Math.Min(interruptions, AttemptRecord.MaxUnfinished - 1);
        }

        return new DueTimer(firing, timer, isClaimed, interruptions);
    }

    /// <summary>
    /// Returns the commands that park the timers which are presumed to crash the process ("fatal" timers), and that postpone the
    /// other timers of a type which keeps crashing it.
    /// </summary>
    private List<Apply> SetAside(List<DueTimer> due, long logTime)
    {
        var heldTypes = Timers.Fatal
            .CountBy(static timer => timer.Type)
            .Where(fatal => fatal.Value >= AttemptRecord.MaxFatalPerHandler && IsBackingOff(fatal.Key, fatal.Value, logTime))
            .Select(static fatal => fatal.Key)
            .ToList();
        var commands = new List<Apply>();
        foreach (var dueTimer in due)
        {
            if (dueTimer.Interruptions >= AttemptRecord.MaxUnfinished)
            {
                commands.Add(Park(dueTimer));
            }
            else if (heldTypes.Count > 0 && heldTypes.Contains(dueTimer.Timer.Type))
            {
                commands.Add(ToCommand(dueTimer, dueTimer.Timer.Record, EffectAction.Postpone));
            }
        }

        return commands;
    }

    /// <summary>
    /// Returns whether the timers of a type must wait, because several of them were parked as fatal. Each one costs crashes to
    /// identify, and a handler may be fatal for thousands. So once three are parked, the others of that type wait for a minute.
    /// Each further one doubles the wait, up to an hour.
    /// </summary>
    private bool IsBackingOff(string type, int fatal, long logTime)
    {
        var backoff = TimeSpan.FromMinutes(Math.Min(Math.Pow(2, fatal - AttemptRecord.MaxFatalPerHandler), MaxBackoffMinutes));
        if (_parkedAtByType.TryGetValue(type, out var parkedAt))
        {
            return replica.Clock.HighResMonotonicClock - parkedAt < backoff;
        }

        // The leadership often returns to the server that has crashed. It knows only when the parked timers were due.
        var ages = from timer in Timers.Fatal
                   where !timer.IsWallClock && timer.Type == type
                   select logTime - timer.Due;
        return ages.Any(age => Math.Abs(age) < backoff.TotalMilliseconds);
    }

    private Apply Park(DueTimer due)
    {
        _parkedAtByType[due.Timer.Type] = replica.Clock.HighResMonotonicClock;
        if (_logLimiter.ShouldLog(due.Timer.Type, replica.Clock.HighResMonotonicClock, out var suppressed))
        {
            replica.Log.Error(
                "{Server} parked the timer '{Name}' ({Type}) until an operator retries or drops it: {Reason}{Suppressed}",
                replica.Settings.PersistenceId, due.Timer.Name, due.Timer.Type, AttemptRecord.FatalError,
                LogRateLimiter.FormatSuppressed(suppressed));
        }

        return ToCommand(due, due.Timer.Record.WithError(AttemptRecord.FatalError) with { IsParked = true });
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
        var record = due.Timer.Record with { Unfinished = due.Interruptions + 1 };
        _claims[due.Timer.Id] = new OwnClaim(due, record with { Version = record.Version + 1 });
        _justClaimed.Add(due.Firing);
        return ToCommand(due, record);
    }

    /// <summary>
    /// A timer that is due. <c>IsClaimed</c> is true once this leader's claim is applied. <c>Interruptions</c> counts the
    /// attempts that earlier leaders claimed, but never finished.
    /// </summary>
    private sealed record DueTimer(Apply Firing, PendingTimer Timer, bool IsClaimed, int Interruptions);

    private sealed record OwnClaim(DueTimer Due, AttemptRecord Record);
}
