namespace Raft.Simulation.Commands;

/// <summary>The bugs in keys that expire, in increments, and in the hand-over of locks.</summary>
internal sealed partial record Mutation
{
    private const string KeyStore = "KeyValueStateMachine.cs";
    private const string KeyClock = "KeyClock.cs";
    private const string ClockRecorder = "Node/Services/Clocks/ClockRecorder.cs";

    private static IEnumerable<Mutation> Expiry =>
    [
        ForExpiry("the wall clock counts", KeyStore, "AdvanceTo(command.LogTime)", "AdvanceTo(command.Timestamp)"),
        ForExpiry("a key expires before its time", KeyClock,
            "Now = Now + logTime - LogTime", "Now = Now + ((logTime - LogTime) * 11 / 10)"),
        ForExpiry("the old expiry overtakes a renewal", KeyStore,
            "_keys.Remove(stored);",
            "_keys.Remove(stored); if (current is ExpiringEntry old) _keys.Expiry.Add(old);"),
        ForExpiry("a renewal keeps the old time", KeyStore,
            "current.Version, _clock.Now + command.TimeToLive));",
            "current.Version, _clock.Now + (TimeLeftOf(current, _clock) ?? 0)));"),
        ForExpiry("the time since a backup counts", KeyClock, "epoch.BackupLogTime ?? epoch.LogTime", "epoch.LogTime"),
        ForExpiry("a snapshot's keys never expire", KeyStore, "restored.Expiry,", "new KeyExpiry(),"),
        ForExpiry("a watch misses the deletion", KeyStore,
            "ForEach(entry => Delete(entry, isExpired: true))", "ForEach(_keys.Remove)"),
        ForExpiry("a watch lacks the reason", KeyStore, "{ IsExpired = isExpired }", "{ IsExpired = false }"),
        ForExpiry("a read finds an overdue key", KeyStore,
            "level >= GroupLevel.ExactExpiry ? _clock.AdvanceTo(logTime) : null", "level < 0 ? _clock : null"),
        ForExpiry("a condition finds an overdue key", KeyStore, "_keys.Find(key, CommandTime)", "_keys.Find(key, null)"),
        ForExpiry("a copy keeps a key that expired between its pages", "KeyValueList.cs",
            "query.After.IsEmpty ? time : query.Since ?? 0", "time"),
        ForExpiry("an increment forgets the sum", KeyStore, "increment.AddTo(number)", "increment.AddTo(number % 8)"),
        ForExpiry("an outage does not count", KeyClock,
            "Math.Max(0, measured.Earliest - ofWrites.Latest)", "Math.Min(0L, outages)"),
        ForExpiry("the fastest clock of a majority decides", KeyClock,
            "Math.Max(0, measured.Earliest - ofWrites.Latest)", "Math.Max(0, measured.Latest - ofWrites.Earliest)"),
        ForExpiry("an outage counts for a renewal", KeyStore,
            "current.Version, _clock.Now + command.TimeToLive));",
            "current.Version, _clock.Elapsed + command.TimeToLive, _clock.Origin is null ? default : ExpiryKind.RealTime));"),
        ForExpiry("a snapshot forgets the outages", "KeyValueSnapshot.cs",
            "header[36..], outages)", "header[36..], outages / 2)"),
        ForExpiry("a conditional write ends the expiry", KeyStore,
            "isUnstated && _keys.Expiry.Count > 0", "isUnstated && _keys.Expiry.Count < 0"),
        ForProduct("expiry: the leader's own clock decides", "Node/Services/Clocks/ClockComparison.cs",
            "new((long)Math.Floor(found.Lowest), (long)Math.Ceiling(found.Highest))",
            "new((long)found.Own, (long)found.Own)") with { Needs = "dictionary,clock step" },
        ForProduct("expiry: the clocks are recorded below their level", ClockRecorder,
            "state.Configuration.Level >= GroupLevel.RealTimeExpiry", "state.SupportedLevel >= GroupLevel.RealTimeExpiry")
            with { Needs = "dictionary,upgraded" },
        new("expiry: a new leader counts the time since the last entry twice", "Storage/Log/LogClock.cs",
            "First + _unrecorded +", "First + (2 * _unrecorded) +"),
        ForPackage("locks: a grant is not published", "Locks/StateMachine/Coordinator.cs",
            "before is { Waiters.IsEmpty: false }", "before is { Waiters.IsDefault: true }") with { Needs = "locks" },
        ForPackage("locks: a grant reaches every owner", "Locks/Client/LockRules.cs",
            "LockChanges.KeyOfGrants(poll.Owner);", "LockChanges.KeyOfGrants(poll.Owner)[..1];") with { Needs = "locks" },
        ForPackage("locks: the last waiter goes first", "Locks/StateMachine/Resource.cs",
            "holders.Add(new Holder(present[position], nextToken()));",
            "waiters = present = [.. present.Reverse()]; holders.Add(new(present[position], nextToken()));")
            with { Needs = "locks" },
    ];

    private static Mutation ForExpiry(string name, string file, string original, string replacement) =>
        ForPackage($"expiry: {name}", $"Collections/StateMachine/{file}", original, replacement) with { Needs = "dictionary" };
}
