namespace Raft.Simulation.Commands;

/// <summary>The bugs in checks that could not run, around lost files, and under overload.</summary>
internal sealed partial record Mutation
{
    private const string WithoutFiles = "Node/RaftNode.LostFiles.cs";

    private static IEnumerable<Mutation> Unchecked =>
    [
        ForProduct("unchecked: a hash that throws passes the replay check", "StateMachine/Verifying/ReplayHashes.cs",
            "if (failure is not null)", "if (failure is StateDamagedException)")
            with { Needs = "ledger,unversioned release" },
        ForProduct("lost files: the server stays in its group", WithoutFiles,
            "BecomeInactive(WithoutFiles);", "BecomeFollower(default);"),
        ForProduct("lost files: the archiver is not served", WithoutFiles,
            "_archive.OnRead(read, staleness: TimeSpan.Zero);", "_ = read;"),
        ForProduct("overload: the leader sheds nothing", "Node/Leader/Proposals/AdmissionController.cs",
            "!isTimed && Shedder.GetRefusal(proposal)", "isTimed && Shedder.GetRefusal(proposal)")
            with { Needs = "ledger" },
        ForProduct("overload: the status does not say so", "Node/NodeStatusReporter.cs",
            "leader?.Admission.Shedder.Problem", "null")
            with { Needs = "ledger" },
    ];
}
