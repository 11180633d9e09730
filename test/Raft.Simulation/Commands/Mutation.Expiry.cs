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
            "_expiry.Remove(expiring);",
            "_expiry.Remove(expiring.ExpiresAt < _clock.Now ? expiring : expiring with { ExpiresAt = 0 });"),
        ForExpiry("a renewal keeps the old time", KeyStore,
            "current.Version, expiresAt);", "current.Version, (current as ExpiringEntry)?.ExpiresAt);"),
        ForExpiry("the time since a backup counts", "KeyExpiry.cs", "epoch.BackupLogTime ?? epoch.LogTime", "epoch.LogTime"),
        ForExpiry("a snapshot's keys never expire", KeyStore, "_expiry = restored.Expiry;", "_expiry = new KeyExpiry();"),
        ForExpiry("a watch misses the deletion", KeyStore,
            "var changes = batch.Select(", "var changes = batch.Take(0).Select("),
        ForExpiry("a watch lacks the reason", KeyStore, "{ IsExpired = true }", "{ IsExpired = false }"),
    ];

    private static Mutation ForExpiry(string name, string file, string original, string replacement) =>
        ForPackage($"expiry: {name}", $"Collections/StateMachine/{file}", original, replacement) with { Needs = "dictionary" };
}
