namespace Raft.Simulation.Commands;

/// <summary>The bugs in the phases of a group: <c>init</c>, restores, and missing folders.</summary>
internal sealed partial record Mutation
{
    private const string ReplacementFile = "Backups/GroupReplacement.cs";

    private static IEnumerable<Mutation> Phases =>
    [
        ForPackage("restore: only another cluster's backup saves the replaced state", ReplacementFile,
            "if (!GuardsWrites ||", "if (!group.IsForeign || !GuardsWrites ||") with { Needs = "saved,backup,restore" },
        ForProduct("phase: regression: init and a restore both succeed", "Node/Services/Restore/PhaseRules.cs",
            "=> (phase, action) switch",
            "=> (phase, action is GroupAction.Init or GroupAction.Fill ? GroupAction.Upload : action) switch")
            with { Needs = "operators" },
        ForPackage("phase: regression: writes go on while the replaced state is saved", ReplacementFile,
            "await upload.RenewAsync().ConfigureAwait(false);",
            "if (upload.ReplacesData && States is not null) { (Replaced, _) = await SaveAsync(States); return; }")
            with { Needs = "operators" },
        ForProduct("phase: a saved state covers the writes of a later leader", "Api/Model/GroupPhase.cs",
            "Term == lastWrite.Term && Index >= lastWrite.Index", "Term <= lastWrite.Term") with { Needs = "operators" },
        ForProduct("phase: regression: a missing group passes for an added one", "Node/Services/Restore/InitRule.cs",
            " && !known.HasRunBefore(group))", ")") with { Needs = "operators" },
    ];
}
