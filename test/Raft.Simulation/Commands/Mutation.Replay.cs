namespace Raft.Simulation.Commands;

/// <summary>The bugs in the replay check, in the quarantine, and in cleaning up after abandoned actions.</summary>
internal sealed partial record Mutation
{
    private const string ReplayCheck = "Node/Services/Integrity/ReplayCheck.cs";
    private const string StateQuarantine = "StateMachine/Verifying/StateQuarantine.cs";

    private static IEnumerable<Mutation> Replays =>
    [
        ForProduct("replay: a different hash is accepted", "StateMachine/Verifying/ReplayHashes.cs",
            "isOverruled || actual == expected.Hash", "isOverruled || actual.Format == expected.Hash.Format")
            with { Needs = "ledger,unversioned release" },
        ForProduct("replay: another format switches the check off", "StateMachine/Verifying/ReplayHashes.cs",
            "if (expected.IsOfOthers || !state.IsOfApplication)", "if (expected.IsOfOthers || expected.Index > 0)")
            with { Needs = "ledger,unversioned release" },
        ForProduct("replay: the hashes in the log are ignored", ReplayCheck, "IsAhead(agreed) ? agreed : null", "null")
            with { Needs = "ledger,unversioned release" },
        ForProduct("replay: a graceful stop records no hash", "Node/Services/Stopping/StopRecorder.cs",
            "RecordStopIfNeeded(wouldReplay);", "")
            with { Needs = "ledger,unversioned release" },
        ForProduct("replay: the hash is compared one entry early", ReplayCheck, "check.Index - 1", "check.Index - 2")
            with { Needs = "ledger,crash" },
    ];

    private static IEnumerable<Mutation> Quarantines =>
    [
        ForProduct("quarantine: a restart overwrites the archive", "StateMachine/Replica/ReplicaFiles.cs", "yield break;", "")
            with { Needs = "ledger,divergence,abandon" },
        ForProduct("quarantine: the archive lacks a block", "StateMachine/Verifying/QuarantineBackup.cs",
            "view.Blocks()", "view.Blocks().Skip(1)")
            with { Needs = "ledger,divergence" },
        ForProduct("quarantine: an outvoted state is not saved", StateQuarantine,
            "state.Disk is not null", "state.Disk is not null || condition.Isolation is not null")
            with { Needs = "ledger,divergence" },
        ForProduct("quarantine: the next state is deleted as a leftover", "StateMachine/Replica/StoredMarks.cs",
            "Current = marks;", "Current = marks with { IsQuarantined = marks.IsQuarantined || Current.IsQuarantined };")
            with { Needs = "durable,divergence" },
    ];

    private static IEnumerable<Mutation> Leftovers =>
    [
        ForProduct("abandoned: an upload blocks the next restore", "Storage/Restore/StateReplacement.cs",
            "time - _touchedAt <= IdleTimeoutMilliseconds", "time - _touchedAt <= ExpiryMilliseconds")
            with { Needs = "abandon" },
        ForProduct("abandoned: the next restore continues an upload", "Storage/Restore/StateReplacement.cs",
            "Reset();\n        _id = id;", "_id = id;")
            with { Needs = "abandon" },
        ForProduct("abandoned: a backup keeps its view open", "StateMachine/Exporting/StateExporter.cs",
            "SetReceiveTimeout(IdleTimeout);", "SetReceiveTimeout(null);")
            with { Needs = "ledger,abandon" },
        ForProduct("abandoned: a promotion blocks the server's removal", "Node/Consensus/Leader/ConfigurationChanges.cs",
            "CancelIfSupersededBy(request);", "")
            with { Needs = "list,abandon" },
        new("abandoned: a transfer never ends", "Node/RaftNode.Dispatch.cs", "_leadershipTransfer.OnTick();", ""),
    ];
}
