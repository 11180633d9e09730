namespace Raft.Simulation.Commands;

/// <summary>The bugs in the log archive.</summary>
internal sealed partial record Mutation
{
    private const string LogArchiver = "Backups/Archiving/LogArchiver.cs";
    private const string TimelineMaintenance = "Backups/Archiving/TimelineMaintenance.cs";

    private static IEnumerable<Mutation> Archiving =>
    [
        ForArchive("a new group does not look for its predecessor", LogArchiver,
            "timelines.All(folder => folder.Timeline.Group == log.Group)", "true", "archived loss"),
        ForArchive("a timeline continues across a forced recovery", LogArchiver,
            "one.Timeline.Recoveries != Timeline.RecoveriesOf(log.Term)", "false", "recover"),
        ForArchive("a leader reports a lag without a base", LogArchiver,
            "coverage.RestorableFrom is not { } from", "(long?)(coverage.RestorableFrom ?? 1) is not { } from", "bad bucket"),
        ForArchive("a backlog does not count as lag", LogArchiver,
            "leading.LastIndex >= goal.Index", "true", "bad bucket"),
        ForArchive("a segment that was not stored counts", LogArchiver,
            "await WriteSegmentAsync(leading.Folder",
            "leading.LastIndex = log.Entries[^1].Index; await WriteSegmentAsync(leading.Folder", "bad bucket"),
        ForArchive("the retention ignores the age of a base", TimelineMaintenance,
            "one.Base.Last.Timestamp <= cutoff", "true", "recover"),
        ForArchive("a replay goes beyond its index", "Backups/Archiving/ArchivedLog.cs",
            "!(entry.Index > target.Index)", "!(entry.Index > target.Index + 1)"),
        ForArchive("a deposed leader reports no lag", LogArchiver, "Lag = goal.Staleness", "Lag = TimeSpan.Zero"),
        ForProduct("archive: the request to open a group opens its successor", "Node/Leader/ConfigurationChanges.cs",
            "request.Group == state.Configuration.Identity", "true") with { Needs = "archive,new group" },
        ForProduct("archive: regression: an exporter's successor confirms its copy", "StateMachine/Exporting/Confirmation.cs",
            "Entry.Configuration.MatchesJournal(server, report.Journal)", "true") with { Needs = "ledger,divergence,races" },
        ForProduct("archive: a replay starts without the sessions", "StateMachine/Replaying/ScratchReplica.cs",
            "_sessions.Complete();", "") with { Needs = "archive" },
        ForProduct("archive: a group that waits accepts commands", "Node/Leader/Proposals/ProposalValidator.cs",
            "state.Configuration.IsAwaitingRestore && !MayBeRestore(apply, data)", "false") with { Needs = "archive,typed" },
        ForProduct("archive: a change of the configuration ends the wait", "Api/Model/Configuration.cs",
            "IsAwaitingRestore = IsAwaitingRestore", "IsAwaitingRestore = false") with { Needs = "archive,archived loss" },
    ];

    private static Mutation ForArchive(string name, string file, string original, string replacement, string needs = "") =>
        ForHosting($"archive: {name}", file, original, replacement) with { Needs = $"archive,{needs}" };
}
