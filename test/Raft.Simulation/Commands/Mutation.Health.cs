namespace Raft.Simulation.Commands;

/// <summary>The bugs around slow disks, in the verdict, and in reading a truncated log.</summary>
internal sealed partial record Mutation
{
    private const string AwaitedWrite = "var write = state.Journal.AwaitedWrite;";
    private const string UnextendedTimeout = $"ResetElectionTimer(); if (state.Term >= 0) {{ return; }} {AwaitedWrite}";

    private static IEnumerable<Mutation> SlowServers =>
    [
        new("slow disks: an election does not wait for writes", "Node/Consensus/Elections/Campaign.cs",
            AwaitedWrite, UnextendedTimeout),
        ForProduct("slow disks: a cluster's elections do not wait for writes", "Node/Consensus/Elections/Campaign.cs",
            AwaitedWrite, UnextendedTimeout),
        new("slow disks: failed elections do not back off", "Node/Consensus/Elections/Campaign.cs", "failedElections > 0",
            "false"),
        ForProduct("slow disks: not reported", "Node/Services/NodeStatusReporter.cs", "health.SlowDiskReason ?? ", string.Empty),
        ForProduct("slow disks: a slow leader stays", "Node/Services/Transfers/AutomaticTransfers.cs",
            "TransferToFasterIfDue();", string.Empty),
    ];

    private static IEnumerable<Mutation> VerdictInputs =>
    [
        ForVerdict("a server's own lag", "own.Lagging is not null", "false"),
        ForVerdict("a follower's full disk", "if (own.IsDiskFull)", "if (false)"),
        ForVerdict("the leader's view of a follower", " && follower.Problem is null", string.Empty),
        ForVerdict("that a follower has lost the leader", "own.LeaderId == leader.ServerId && ", string.Empty),
        ForVerdict("one end of a link", " && Reaches(voter, candidate)", string.Empty),
        ForVerdict("unconfirmed links", ".Concat(status.UnconfirmedPeers)", string.Empty),
        ForVerdict("that no server responds", "return IsSilent;", "return false;"),
        ForProduct("verdict input: a follower does not report its links", "Node/Services/NodeStatusReporter.cs",
            "UnreachablePeers = unreachable", "UnreachablePeers = []"),
        ForPackage("verdict: never clears a follower's lag", "Hosting/Health/GroupHealth.cs",
            "!keepsUp || !follows", "!keepsUp || !follows || own.Term > 3"),
    ];

    private static IEnumerable<Mutation> JournalReads =>
    [
        new("journal read: a truncated entry is returned", "Storage/Log/LogPageActor.cs",
            " && entry.Term == request.Log.TermAt(entry.Index)", string.Empty),
        new("journal read: a page outlives a truncation", "Storage/Log/LogReader.cs",
            "read?.Term == log.TermAt(index) ? read : null", "read"),
    ];

    private static Mutation ForVerdict(string input, string original, string replacement) =>
        ForPackage($"verdict input: ignores {input}", "Hosting/Health/GroupHealth.cs", original, replacement);
}
