namespace Raft.Simulation.Commands;

/// <summary>The bugs in transactions and their rows (docs/internals/typed-layer.md, Transactions).</summary>
internal sealed partial record Mutation
{
    private const string Chain = "StateMachine/Proposing/TransactionChain.cs";
    private const string Evaluator = "Typed/Serving/Evaluator.cs";
    private const string Applier = "StateMachine/Applying/EntryApplier.cs";

    private static IEnumerable<Mutation> TransactionProtocol =>
    [
        ForTransactions("a barrier bypasses the evaluator", "Node/Services/CommandGates.cs",
            "EntryKind.SkipEntry or EntryKind.StartCheck", "EntryKind.Barrier or EntryKind.SkipEntry or EntryKind.StartCheck",
            needs: "burst"),
        ForTransactions("a duplicate is evaluated", "StateMachine/Sessions/SessionForecast.cs",
            "isDuplicate || ", string.Empty, needs: "burst"),
        ForTransactions("a handler misses the pending writes", Evaluator,
            "_pending.GetRows(typed.Rows)", "typed.Rows.Store"),
        ForTransactions("a failure is not logged", Evaluator,
            "Append(chain, command, failed);",
            "if (failed.Failure is { } own) { chain.Refuse(own); } else { Append(chain, command, failed); }"),
        ForTransactions("IDs are reused after a drain", Chain,
            "_drainIndex = null;", "_drainIndex = null; _lastCounter = 0;", needs: "burst"),
        ForTransactions("the predecessor is not checked", Applier,
            "transaction?.Predecessor == state.Sessions.Head", "transaction is not null", needs: "burst"),
        ForTransactions("an epoch keeps the head", "StateMachine/Sessions/SessionTable.cs",
            "Head = TransactionId.OfEntry(entry.Index);", string.Empty, needs: "backup,restore"),
        ForTransactions("no drain at a term's start", Chain,
            "_drainIndex = request.Round.After;", "_drainIndex = null;", needs: "burst,transfer"),
        ForTransactions("no drain after a restore", Chain,
            "_mustDrain = proposal.Kind == EntryKind.CompleteRestore;", string.Empty, needs: "pipelined,backup,restore"),
        ForTransactions("no drain after a rejection", Applier, "chain.Drain();", string.Empty, needs: "burst"),
        ForTransactions("late output is appended after a transfer has begun", "Node/Consensus/Proposals/ProposalQueue.cs",
            "Round++;", string.Empty, needs: "pipelined,burst,transfer"),
        ForTransactions("a leader with a blocked evaluator keeps leading", "Node/Services/LeaderServices.cs",
            "_evaluationResults.ProbeIfEvaluationStalls();", string.Empty),
    ];

    private static IEnumerable<Mutation> TransactionRows =>
    [
        ForTransactions("an unknown property is dropped", "Typed/Tables/RowType.cs",
            "CodecAt(stage).Rewrite(value, Complete(old).Span, origins, old.Defaults?.Schemas)", "CodecAt(stage).Write(value)",
            needs: "release"),
        ForTransactions("a removed row keeps its index entries", "Typed/Tables/OpenTable.cs",
            "Indexes.Update(key.Span, stored, after: null);", string.Empty),
        ForTransactions("a new index counts as complete", Corrections,
            "_added.Put(IndexDefinition.CreateEntry(key.Span, rowKey));", string.Empty, needs: "release"),
        ForTransactions("a unique index is not checked", "Typed/Tables/Transaction.cs",
            "_tables[i].Indexes.RequireUnique();", string.Empty),
        ForTransactions("no backfill after a restore or a release", "Typed/Transactions/TypedStateMachine.Replica.cs",
            "GetBackfill(level).IsDue", "false", needs: "release"),
        ForTransactions("a migration is not held back", "Node/Services/Releases/CommandVersionGate.cs",
            "state.Settings.StateMachineMaxVersion ?? supported", "supported"),
        ForTransactions("a row's checksum is not verified", "Typed/Rows/RowTree.cs",
            "return row?.Verify();", "return row;", needs: "damaged row"),
        ForTransactions("a view shows a row's later value", "Typed/Rows/MemoryRowStore.cs",
            "NotifyViews(row.KeySpan, replaced, isDeletion: false);", string.Empty),
        ForTransactions("a freed cell is not filled", "Typed/Rows/MemoryRowStore.cs",
            "_rows.Put(moved.CopyOver(freed));", string.Empty),
        ForTransactions("a failed timer is not postponed", TimerFiring,
            "[TimerRows.ToRow(postponed)]", "[]"),
        ForTransactions("a rewind starts no epoch", "Typed/Transactions/AppliedRows.cs",
            "epoch.Cause == EpochCause.Bootstrap", "epoch.Revision >= 0", needs: "backup,restore"),
    ];

    private static Mutation ForTransactions(string name, string file, string original, string replacement, string needs = "") =>
        ForProduct($"transaction: {name}", file, original, replacement) with { Needs = $"typed,single,{needs}" };
}
