namespace Raft.Simulation.Commands;

/// <summary>The bugs in timers and the outbox (docs/internals/typed-layer.md, Timers and outbox).</summary>
internal sealed partial record Mutation
{
    private const string Relay = "Typed/Outbox/OutboxRelay.cs";
    private const string Attempts = "Typed/Outbox/AttemptRunner.cs";
    private const string TimerFiring = "Typed/Transactions/TimerFiring.cs";
    private const string TimerRules = "Typed/Timers/TimerRules.cs";

    private static IEnumerable<Mutation> Outbox =>
    [
        ForTyped("outbox: a failed attempt counts as delivered", Attempts,
            "if (failure is null)", "if (failure is null or IOException)"),
        ForTyped("outbox: a cancelled call counts as delivered", Attempts, "new TaskCanceledException(attempt)", "null"),
        ForTyped("outbox: a late success is repeated", Attempts,
            "if (failure is null)", "if ((failure ??= attempt.HasTimedOut ? new TimeoutException() : null) is null)"),
        ForTyped("outbox: a key does not wait for a timed-out attempt", Relay,
            "_runner.OnTimedOut(attempt);", "_runner.OnTimedOut(attempt); _attempts.Remove(attempt.Key);"),
        ForTyped("outbox: a handler's command is refused when it is full", Evaluator, "proposal.IsFromEffect", "false"),
        ForTyped("outbox: omitted from snapshots", "Typed/Transactions/AppliedRows.cs", "Outbox = loaded.Outbox;", string.Empty),
        ForTyped("outbox: a message overtakes one that is retried", Relay,
            "FirstOrDefault(message => ", "FirstOrDefault(message => message.Record.LastError is null && "),
        ForTyped("outbox: a former leader delivers", "StateMachine/Replica/Workers/DeliveryLease.cs",
            "_grant is { } grant && grant.Term == term && clock.HighResMonotonicClock < grant.Until", "true"),
        ForTyped("outbox: a parked message is delivered", Relay, "if (record.IsParked)", "if (record.IsFatal)"),
        ForTyped("outbox: a fatal message is never claimed", Relay,
            "_outbox.IsInherited(attempt.Id)", "false", needs: "fatal handler"),
        ForTyped("outbox: a pause is ignored", "Typed/Outbox/ServedOutbox.cs",
            "is { IsPaused: false } watched", "is { } watched", needs: "pause effects"),
        ForTyped("outbox: a copy is not paused", "Typed/Rows/EffectControl.cs",
            "isForeign ? EffectKinds.All : ", string.Empty, needs: "backup,new cluster"),
        ForTyped("outbox: a recovery logs no pause", "Typed/Transactions/TypedStateMachine.Replica.cs",
            "if (header.IsPauseDue)", "if (header.IsPauseDue && !header.IsInitialized)", needs: "recover"),
        ForTyped("outbox: a transfer does not wait", "Typed/TypedReplica.cs", "_relay.IsIdle", "true"),
    ];

    private static IEnumerable<Mutation> TypedTimers =>
    [
        ForTyped("typed timers: omitted from snapshots", "Typed/Transactions/AppliedRows.cs",
            "Timers = loaded.Timers;", string.Empty),
        ForTyped("typed timers: fire again", TimerFiring, "Transaction.Delete(TimerRows.TimerKey(Timer.Name));", string.Empty),
        ForTyped("typed timers: never parked", TimerRules, "attempts >= input.MaxTimerAttempts", "false"),
        ForTyped("typed timers: fire by the leader's clock", "StateMachine/Replica/Workers/GroupClock.cs",
            "new WallTime(now, Math.Min(reached, now),", "new WallTime(own, own,", needs: "clock step"),
        ForTyped("typed timers: a delay ends before its scheduled time", TimerRules,
            "remaining is > 0 and <= MaxClockSetback", "false"),
        ForTyped("typed timers: a recurring one is parked", TimerRules, "isExhausted && timer.Recurrence is null", "isExhausted"),
        ForTyped("typed timers: a transfer leaves its claims behind", "Typed/TypedReplica.cs",
            "_timers.BeginDrain();", string.Empty),
        ForTyped("typed timers: a missed run is omitted", "Typed/Timers/Recurrence.cs",
            "=> FindNext(scheduledAt),", "=> FindNext(Math.Max(scheduledAt, now)),", needs: "pause effects"),
    ];

    private static Mutation ForTyped(string name, string file, string original, string replacement, string needs = "") =>
        ForProduct(name, file, original, replacement) with { Needs = $"typed,single,{needs}" };
}
