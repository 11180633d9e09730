namespace Raft.Simulation.Commands;

/// <summary>The bugs in idempotency keys, indexes of several values, followed tables, and operators' writes.</summary>
internal sealed partial record Mutation
{
    private const string Keyed = "Typed/Transactions/KeyedCommand.cs";

    private static IEnumerable<Mutation> WebService =>
    [
        ForTyped("idempotency: a repeat misses a pending key", Keyed,
            "Find(Transaction, _keyHash)", "Find(Machine.Rows.Store, _keyHash)"),
        ForTyped("idempotency: another command gets a key's result", Keyed,
            "RequireSameCommand(first, fingerprint);", string.Empty),
        ForTyped("idempotency: a sweep deletes young keys", "Typed/Transactions/LibraryCommands.cs",
            "elapsed < retention", "elapsed < Math.Min(0, retention)"),
        ForTyped("idempotency: keys never expire", "Typed/Serving/BackfillScheduler.cs",
            "return new Apply(EffectFormat.WriteKeySweep());", "return null;"),
        ForTyped("index: a row's further values count as unchanged", "Typed/Tables/IndexDefinition.cs",
            "return matched == own.Length;", "return matched > 0 || own.Length == 0;"),
        ForTyped("follow: the changes between pages are skipped", "Typed/Client/TableLoader.cs",
            "if (next > last)", "if (next > 0)"),
        ForTyped("follow: the last change before a page is skipped", "Typed/Client/TableLoader.cs",
            "change.Index <= last", "change.Index < last"),
        ForTyped("regression: a watch gets the rows of a transaction that met damage",
            "Typed/Transactions/TypedStateMachine.Replica.cs", "_feed?.Begin();", string.Empty, "damaged row"),
        ForTyped("import: the condition is ignored", "Typed/Transactions/RowImport.cs",
            "RowEditOutcome.Written : RowEditOutcome.Conflict", "RowEditOutcome.Written : RowEditOutcome.Written"),
        ForTyped("import: a dry run writes", "Typed/Transactions/CommandRun.cs",
            "evaluation with { Writes = [] }", "evaluation"),
    ];
}
