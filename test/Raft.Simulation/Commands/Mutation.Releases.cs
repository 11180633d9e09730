namespace Raft.Simulation.Commands;

/// <summary>The bugs in the data check, the local indexes, and the decisions that follow from them.</summary>
internal sealed partial record Mutation
{
    private const string DataCheck = "Typed/Releases/DataCheck.cs";
    private const string Corrections = "Typed/Releases/IndexCorrections.cs";
    private const string Readiness = "Node/Services/Releases/ReleaseReadiness.cs";

    private static IEnumerable<Mutation> Releases =>
    [
        ForTyped("release: another build's stamp replaces the check", DataCheck,
            "Stamp is { IsVerified: true } && Stamp.Build == Build;", "Stamp is { IsVerified: true };", "release"),
        ForTyped("release: another build's writes are trusted", DataCheck,
            "var isOwn = stamp?.Build == Build;", "var isOwn = stamp is not null;", "release"),
        ForTyped("release: a follower checks before it has the data", Readiness,
            "if (hasEarlierTerms &&", "if ((hasEarlierTerms || state.Role != RaftRole.Leader) &&"),
        ForTyped("release: a repaired row keeps its finding", DataCheck,
            "Findings.Set(row.KeySpan, verdict);", "if (verdict.Finding is not null) { Findings.Set(row.KeySpan, verdict); }"),
        ForTyped("release: an old index entry stays visible", Corrections,
            "_hidden.Hide([.. key.Span, .. rowKey]);", string.Empty, "release"),
        ForTyped("release: a new index entry stays hidden", Corrections,
            "_hidden.Reveal([.. indexKey.Span, .. rowKey]);", string.Empty, "release"),
        ForTyped("release: a local index entry outlives its row", Corrections,
            "_added.Remove([.. indexKey.Span, .. rowKey]);", string.Empty, "release"),
        ForTyped("release: a finding does not stop a deploy", Readiness,
            "own.Findings <= fewestFindings", "own.Findings >= 0"),
        ForTyped("release: a finding makes all servers unready", Readiness,
            "own.Findings <= fewestFindings", "own.Findings == 0"),
        ForTyped("release: a later finding ends readiness", Readiness,
            "Result = result;", "Result = result; IsAdmitted = false;"),
        ForTyped("release: conflicting types are admitted", Readiness,
            ", Findings: not ReleaseFitness.SchemaConflict }", " }"),
        ForTyped("release: a migration begins despite a finding", "Protocol/ReleaseFitness.cs",
            "Findings == 0 && CheckedTerm == term", "CheckedTerm == term"),
        ForTyped("release: a migration begins before the check", "Protocol/ReleaseFitness.cs",
            "Findings == 0 && CheckedTerm == term", "Findings == 0"),
        ForTyped("release: a property may change its type", "Serialization/Schemas/SchemaComparison.cs",
            "comparison.Enqueue(string.Empty, declared, stored);", string.Empty),
    ];
}
