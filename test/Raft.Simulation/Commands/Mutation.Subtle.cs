namespace Raft.Simulation.Commands;

/// <summary>
/// The bugs whose code runs in most seeds, but which rarely change what a client sees. Each subject has a check of its rule.
/// </summary>
internal sealed partial record Mutation
{
    private const string ReadQueue = "Replication/ReadIndexQueue.cs";
    private const string Scheduling = "Typed/Transactions/CommandContext.cs";
    private const string NumberKeys = "Typed/Keys/SimpleKeys.cs";
    private const string TableWatch = "Typed/Client/WatchedTable.cs";
    private const string Confirming = "StateMachine/Exporting/Confirmation.cs";

    private static IEnumerable<Mutation> Subtle =>
    [
        new("read confirmation: a read joins the round of those that wait", ReadQueue,
            "_requested = Round + 1;", "_requested = _waiting.Count > 0 ? _requested : Round + 1;"),
        new("read confirmation: a slow follower's response counts for the latest round", ReadQueue,
            "_acknowledged[server] = round;", "_acknowledged[server] = Round;"),
        new("read confirmation: a periodic heartbeat counts for the next round", "Replication/HeartbeatActor.cs",
            "Tick.Interval:\n                Send();",
            "Tick.Interval:\n                _round++; Send(); _round--;"),
        new("read confirmation: a deposed leader serves its waiting reads", "Node/Consensus/Leader/LeaderReads.cs",
            "Refuse(read, reason);", "queries.Serve([read], Staleness);"),

        ForWideWorkload("rescheduling: a repeated schedule keeps the old command", Scheduling,
            "Due = due, Command = timer.Command, SchemaId = timer.SchemaId", "Due = due"),
        ForWideWorkload("rescheduling: another cron expression keeps the next run", Scheduling,
            "old with { Missed = missed } == recurrence", "old.TimeZone == timeZone"),
        ForWideWorkload("rescheduling: another rule for missed runs loses the next run", Scheduling,
            "old with { Missed = missed } == recurrence", "old == recurrence"),
        ForWideWorkload("rescheduling: a failing timer keeps its backoff", Scheduling,
            "Math.Min(pending.Due, _input.LogTime)", "pending.Due"),
        ForWideWorkload("rescheduling: a replaced timer stays in the queue", "Typed/Timers/TimerTable.cs",
            "        Remove(timer.Name);",
            "        if (Find(timer.Name)?.Id == timer.Id) { Remove(timer.Name); } else { _byName.Remove(timer.Name); }"),

        ForWideWorkload("negative keys: longer integers sort last", NumberKeys,
            "number < 0 ? Middle - length : Middle + length", "Middle + length"),
        ForWideWorkload("negative keys: longer decimals and durations sort last", NumberKeys,
            "number.Sign < 0 ? Middle - length : Middle + length", "Middle + length"),
        ForWideWorkload("negative keys: doubles sort by their bits", NumberKeys,
            "Math.Sign(key) * BitConverter.DoubleToInt64Bits(Math.Abs(key))", "BitConverter.DoubleToInt64Bits(key)"),

        // The range's end stays right, because DistinctValues continues there, and would otherwise loop for ever.
        ForWideWorkload("negative keys: a prefix that ends in -1 has no rows", "Typed/Rows/KeyRange.cs",
            "StartingAt(prefix).EndingBefore(end)", "StartingAt(prefix[^1] == byte.MaxValue ? end : prefix).EndingBefore(end)"),

        ForWideWorkload("resumed watch: the rest of a command is skipped", TableWatch,
            "ResumeAfter = change.Revision - 1", "ResumeAfter = change.Revision"),
        ForWideWorkload("resumed watch: only a command's first change resumes before it", TableWatch,
            "i == changes.Length - 1 || changes[i + 1].Index != change.Revision",
            "i > 0 && changes[i - 1].Index == change.Revision"),
        ForWideWorkload("resumed watch: earlier commands of a response are repeated", TableWatch,
            "ResumeAfter = change.Revision - 1", "ResumeAfter = changes[0].Index - 1"),
        ForWideWorkload("resumed watch: a partly evicted command is delivered", "StateMachine/Watching/ChangeFeed.cs",
            "_compactedIndex = _changes[_first].Index;",
            "if (_first + 1 == _changes.Count || _changes[_first + 1].Index != _changes[_first].Index) "
                + "{ _compactedIndex = _changes[_first].Index; }"),

        ForWitnesses("a nonvoter confirms", Confirming,
            "Entry.Configuration.IsVoter(reply.Server, report.Journal)",
            "Entry.Configuration.MatchesJournal(reply.Server, report.Journal)"),
        ForWitnesses("a copied state confirms its original", "StateMachine/Exporting/StateWitnesses.cs",
            "marks.Current.IsCopy", "false"),
        ForWitnesses("the first voters that respond confirm", Confirming,
            "Entry.Configuration.Voters.Length, isDisputed", "Responses.Count, isDisputed"),
    ];

    private static Mutation ForWideWorkload(string name, string file, string original, string replacement) =>
        ForTyped(name, file, original, replacement, needs: "wide");

    private static Mutation ForWitnesses(string name, string file, string original, string replacement) =>
        ForProduct($"backup witness: {name}", file, original, replacement) with { Needs = "ledger" };
}
