namespace Raft.Simulation.Commands;

/// <summary>The bugs in the log archive.</summary>
internal sealed partial record Mutation
{
    private const string LogArchiver = "Backups/Archiving/LogArchiver.cs";
    private const string Inventory = "Backups/Archiving/TimelineInventory.cs";
    private const string Retention = "Backups/Archiving/BaseRetention.cs";

    private static IEnumerable<Mutation> Archiving =>
    [
        ForArchive("a new group does not look for its predecessor", LogArchiver,
            "timeline => timeline.Group != log.Group", "timeline => false", "archived loss"),
        ForArchive("a timeline continues across a forced recovery", LogArchiver,
            " && timeline.Recoveries == recoveries", " && timeline.Recoveries <= recoveries", "recover"),
        ForArchive("a backlog does not count as lag", LogArchiver, "if (status.LastIndex >= goal.Index)", "if (true)"),
        ForArchive("a segment that was not stored counts", LogArchiver,
            "            await writer.WriteAsync(log, stopping).ConfigureAwait(false);",
            "            await ((Task)writer.WriteAsync(log, stopping)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);"
                + "Observe(leading, leading.Maintenance.Coverage, new(writer.LastIndex, readAt, default));"
                + "return Settings.Interval;",
            "bad bucket"),
        ForArchive("the retention ignores the age of a base", Retention,
            ">= Math.Max(retention, bases[expired].Retention)", ">= 0"),
        ForArchive("a base ages by the entries' timestamps", Retention,
            "bases[i + 1].LogTime - bases[i].LogTime, 0, maxGap",
            "bases[i + 1].Last.Timestamp - bases[i].Last.Timestamp, 0, long.MaxValue", "clock step"),
        ForArchive("a rolled-back group continues its timeline", "Backups/Archiving/ServerLog.cs",
            "if (log.Entries is [var entry, ..])",
            "if (log.Term > 0) return EntryOrigin.Own; if (log.Entries is [var entry, ..])",
            "ledger,rollback"),
        ForArchive("another open timeline is not reported", LogArchiver,
            "if (rivals is [var rival, ..])", "if (false && rivals is [var rival, ..])", "ledger,clone"),
        ForArchive("a restore chooses among several open timelines", "Backups/Archiving/TimelineChoice.cs",
            "if (open is [var only])", "if (open is [.., var only])", "archived loss"),
        ForArchive("a restore chooses among several clusters", "Backups/Archiving/TimelineChoice.cs",
            "end.Timeline.Group).Count() > 1", "end.Timeline.Group).Count() > 100", "archived loss"),
        ForArchive("a damaged segment is not noticed", "Backups/Archiving/TimelineCheck.cs",
            "await ReadAsync(unread, stopping).ConfigureAwait(false);", "_read = reached;", "ledger"),
        ForArchive("lost restore points are not reported", Inventory, "if (!lost.IsEmpty)", "if (lost.Length < 0)"),
        ForArchive("a replay goes beyond its index", "Backups/Archiving/ArchivedLog.cs", "lastIndex + 1 - ", "lastIndex + 2 - "),
        ForArchive("a replay applies a skipped command", "Backups/Archiving/ArchiveReplay.cs",
            "entries, plan.Skips, expected", "entries, [], expected", "ledger,skip"),
        ForProduct("archive: a time means the entries' timestamps", "Node/Consensus/Leader/LeaderState.cs",
            "ClockOffset = ClockOffset", "ClockOffset = 0") with { Needs = "archive,ledger" },
        new("archive: timestamps go back after the whole log was compacted", "Node/Consensus/Leader/LeaderState.cs",
            "Math.Max(lastTimestamp, snapshotTimestamp)", "lastTimestamp"),
        ForProduct("archive: an erasure does not wait for the archive", "Node/Services/Archive/Erasure.cs",
            "archive.Lacks(newest.Index)", "false") with { Needs = "archive,erase" },
        ForProduct("archive: entries are archived before they are committed", "Node/Services/Archive/ArchiveSource.cs",
            "state.Term, machine.LastApplied)", "state.Term, log.LastIndex)") with { Needs = "archive" },
        ForArchive("a deposed leader reports no lag", LogArchiver, "Lag = goal.Staleness", "Lag = TimeSpan.Zero"),
        ForProduct("archive: the request to open a group opens its successor", "Node/Services/Restore/PhaseChanges.cs",
            "request.Open == state.Configuration.Identity", "!request.Open.IsNone") with { Needs = "archive,new group" },
        ForProduct("archive: regression: an exporter's successor confirms its copy", "StateMachine/Exporting/Confirmation.cs",
            "Entry.Configuration.MatchesJournal(server, report.Journal)", "true") with { Needs = "ledger,divergence,races" },
        ForProduct("archive: a replay starts without the sessions", "StateMachine/Replaying/ScratchReplica.cs",
            "_sessions.Complete();", "") with { Needs = "archive" },
        ForProduct("archive: a group that waits accepts commands", "Node/Services/CommandGates.cs",
            "proposal.Kind == EntryKind.Command && phase", "proposal.Size < 0 && phase") with { Needs = "archive,typed" },
        ForProduct("archive: a change of the configuration ends the wait", "Api/Model/Configuration.cs",
            "IsWaiting = IsWaiting, Level", "IsWaiting = false, Level")
            with { Needs = "archive,archived loss" },
    ];

    private static Mutation ForArchive(string name, string file, string original, string replacement, string needs = "") =>
        ForPackage($"archive: {name}", file, original, replacement) with { Needs = $"archive,{needs}" };
}
