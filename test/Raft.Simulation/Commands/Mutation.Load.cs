namespace Raft.Simulation.Commands;

/// <summary>The bugs in checks that could not run, around lost files, under overload, and in rare situations.</summary>
internal sealed partial record Mutation
{
    private const string WithoutFiles = "Node/RaftNode.LostFiles.cs";

    private static IEnumerable<Mutation> Unchecked =>
    [
        ForProduct("unchecked: a hash that throws passes the replay check", "StateMachine/Verifying/ReplayHashes.cs",
            "var hash = HashNow(out var failure);",
            "var hash = HashNow(out var failure); if (failure is not (null or StateDamagedException)) { return null; }")
            with { Needs = "ledger,unversioned release" },
        ForProduct("lost files: the server stays in its group", WithoutFiles,
            "BecomeInactive(WithoutFiles);", "BecomeFollower(default);"),
        ForProduct("lost files: the archiver is not served", WithoutFiles,
            "_services.Archive.OnRead(read, staleness: TimeSpan.Zero, clockOffset: null);", "_ = read;"),
        ForProduct("overload: the leader sheds nothing", "Node/Services/CommandGates.cs",
            "isTimed ? null : shedder.GetRefusal(proposal)", "!isTimed ? null : shedder.GetRefusal(proposal)")
            with { Needs = "ledger" },
        ForProduct("overload: the status does not say so", "Node/Services/NodeStatusReporter.cs",
            "leader?.Shedder.Problem", "null")
            with { Needs = "ledger" },
    ];

    private static IEnumerable<Mutation> Overlooked =>
    [
        new("overlooked: a snapshot keeps the discarded log's configurations", "Node/Consensus/State/NodeState.cs",
            "discardsLog: true", "discardsLog: false"),
        new("overlooked: a late TimeoutNow starts an election", "Node/RaftNode.Follower.cs",
            "if (isFromOwnLeader && _state.IsVoter", "if (_state.IsVoter"),
        new("overlooked: a bootstrap gives up on a silent member", "Node/Consensus/Membership/GroupBootstrapper.cs",
            "_planned.Voters.All(_votes.ContainsKey);",
            "(_planned.Voters.All(_votes.ContainsKey) || state.Now - _startedAt > TimeSpan.FromMinutes(2));"),
        ForProduct("overlooked: a replica that is down loses its side of a dispute", "StateMachine/Verifying/CheckRules.cs",
            "if (Unresolved?.Find(check.ServerId, check.Journal) is { Outcome: ReplicaOutcome.Differs })", "if (Index < 0)")
            with { Needs = "ledger,divergence" },
        ForProduct("overlooked: a skip waits for a voter whose snapshot is withheld",
            "Node/Services/Faults/SkipRequests.cs", " && !follower.IsSnapshotWithheld;", ";")
            with { Needs = "ledger,divergence" },
        ForProduct("overlooked: a recovery with a slow clock repeats revisions", "Api/StateMachines/Epoch.cs",
            "return lastKnown + BlindJump + (clock % BlindJump);", "return lastKnown + 1;")
            with { Needs = "ledger" },
    ];
}
