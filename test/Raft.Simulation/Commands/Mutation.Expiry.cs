namespace Raft.Simulation.Commands;

/// <summary>The bugs in keys that expire, in increments, and in the hand-over of locks.</summary>
internal sealed partial record Mutation
{
    private const string KeyStore = "KeyValueStateMachine.cs";

    private static IEnumerable<Mutation> Expiry =>
    [
        ForExpiry("the wall clock counts", KeyStore, "AdvanceTo(command.LogTime)", "AdvanceTo(command.Timestamp)"),
        ForExpiry("a key expires before its time", "KeyExpiry.cs",
            "new(Now + logTime - LogTime, logTime)", "new(Now + ((logTime - LogTime) * 11 / 10), logTime)"),
        ForExpiry("the old expiry overtakes a renewal", KeyStore,
            "_keys.Remove(stored);",
            "_keys.Remove(stored); if (current is ExpiringEntry old) _keys.Expiry.Add(old);"),
        ForExpiry("a renewal keeps the old time", KeyStore,
            "current.Version, expiresAt));", "current.Version, (current as ExpiringEntry)?.ExpiresAt));"),
        ForExpiry("the time since a backup counts", "KeyExpiry.cs", "epoch.BackupLogTime ?? epoch.LogTime", "epoch.LogTime"),
        ForExpiry("a snapshot's keys never expire", KeyStore, "restored.Expiry,", "new KeyExpiry(),"),
        ForExpiry("a watch misses the deletion", KeyStore,
            "ForEach(entry => Delete(entry, isExpired: true))", "ForEach(_keys.Remove)"),
        ForExpiry("a watch lacks the reason", KeyStore, "{ IsExpired = isExpired }", "{ IsExpired = false }"),
        ForExpiry("a read finds an overdue key", KeyStore,
            "level >= GroupLevel.ExactExpiry ? _clock.AdvanceTo(logTime).Now : null", "level < 0 ? logTime : null"),
        ForExpiry("a condition finds an overdue key", KeyStore, "_keys.Find(key, _command.Now)", "_keys.Find(key, null)"),
        ForExpiry("a copy keeps a key that expired between its pages", "KeyValueList.cs",
            "query.After.IsEmpty ? time : query.Since ?? 0", "time"),
        ForExpiry("an increment forgets the sum", KeyStore, "increment.AddTo(number)", "increment.AddTo(number % 8)"),
        new("expiry: a new leader counts the time since the last entry twice", "Storage/Log/LogClock.cs",
            "First + _unrecorded +", "First + (2 * _unrecorded) +"),
        ForPackage("locks: a grant is not published", "Locks/StateMachine/Coordinator.cs",
            "before is { Waiters.IsEmpty: false }", "before is { Waiters.IsDefault: true }") with { Needs = "locks" },
        ForPackage("locks: a grant reaches every owner", "Locks/Client/GrantWatcher.cs",
            "LockChanges.KeyOfGrants(owner);", "LockChanges.KeyOfGrants(owner)[..1];") with { Needs = "locks" },
        ForPackage("locks: the last waiter goes first", "Locks/StateMachine/Resource.cs",
            "holders.Add(new Holder(waiters[position], nextToken()));",
            "waiters = [.. waiters.Reverse()]; holders.Add(new(waiters[position], nextToken()));") with { Needs = "locks" },
    ];

    private static Mutation ForExpiry(string name, string file, string original, string replacement) =>
        ForPackage($"expiry: {name}", $"Collections/StateMachine/{file}", original, replacement) with { Needs = "dictionary" };
}
