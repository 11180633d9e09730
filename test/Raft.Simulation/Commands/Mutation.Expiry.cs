namespace Raft.Simulation.Commands;

/// <summary>The bugs in keys that expire.</summary>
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
    ];

    private static Mutation ForExpiry(string name, string file, string original, string replacement) =>
        ForPackage($"expiry: {name}", $"Collections/StateMachine/{file}", original, replacement) with { Needs = "dictionary" };
}
