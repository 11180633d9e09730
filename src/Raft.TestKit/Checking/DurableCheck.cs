namespace Raft.TestKit.Checking;

/// <summary>
/// Checks a state machine that keeps its state on disk, with two instances in temporary directories. They run side by side, as
/// they do while a server tries a backup.
/// </summary>
/// <param name="subject">The state machine under test.</param>
/// <param name="describe">Formats a command for failure messages.</param>
internal sealed class DurableCheck(MachineUnderTest subject, Func<object, string> describe) : IMachineCheck
{
    private const string Independent = "two instances must be independent";

    private const string IndependentAdvice =
        "A server tries a backup in a second instance while the first one serves. The factory must return a new instance, which "
        + "keeps all its files in the directory that is passed to Open, and shares no mutable object.";

    public (string[] Results, StateObservation End) Reference { get; private set; } = ([], new StateObservation([], []));

    public CheckFailure? Run(IReadOnlyList<object> commands)
    {
        var root = Directory.CreateTempSubdirectory("raft-check-");
        try
        {
            using var first = new Replica(subject, root.CreateSubdirectory("first").FullName);
            using var second = new Replica(subject, root.CreateSubdirectory("second").FullName);
            return Run(commands, first, second);
        }
        catch (ThrownByMachineException exception)
        {
            return CheckFailure.FromException([.. commands.Select(describe)], exception);
        }
        finally
        {
            root.Delete(recursive: true);
        }
    }

    private CheckFailure? Run(IReadOnlyList<object> commands, Replica first, Replica second)
    {
        var half = commands.Count / 2;
        first.Open(0);
        first.Commit(0);
        if (subject.InitialSnapshot is { } initial)
        {
            first.Instance.Restore(initial, 0);
        }

        var earlierResults = first.Apply(commands, 0, half);
        var middle = first.Observe(half);
        var laterResults = first.Apply(commands, half, commands.Count);
        Reference = ([.. earlierResults, .. laterResults], first.Observe(commands.Count));

        return CheckSecondInstance(first, second, middle, half, commands.Count)
            ?? CheckContinuation(second, commands, half)
            ?? CheckRestoreInPlace(first, middle, half, commands.Count);
    }

    private CheckFailure? CheckSecondInstance(Replica first, Replica second, StateObservation middle, int half, int end)
    {
        const string Location = "In a second instance, with an empty directory";
        if (ReferenceEquals(first.Machine, second.Machine))
        {
            return new(Independent, Location, ["the factory returned the same instance"], IndependentAdvice);
        }

        if (!second.Open(end).IsEmpty)
        {
            return new(Independent, Location, ["Open returned a bookmark"], IndependentAdvice);
        }

        second.Commit(0);
        second.Instance.Restore(middle.Snapshot, half, isChecked: true);
        return Compare(
                middle, second.Observe(half), "a snapshot must contain the whole state", Location,
                "Whatever the blocks omit is missing from backups, and on every server that receives the state.")
            ?? Compare(
                Reference.End, first.Observe(end), Independent, "After a restore in a second instance", IndependentAdvice);
    }

    private CheckFailure? CheckContinuation(Replica second, IReadOnlyList<object> commands, int half)
    {
        var results = second.Apply(commands, half, commands.Count);
        string[] differences =
        [
            .. Reference.Results[half..].Zip(results).Where(static pair => pair.First != pair.Second).Take(1)
                .Select(static pair => $"a result is {pair.Second}, expected {pair.First}"),
        ];
        const string Rule = "the same commands must give the same results and state";
        const string Location = "In a second instance, after a restore";
        const string Advice = "Apply may depend only on the command and on the state that the snapshot contains.";
        if (differences.Length > 0)
        {
            return new(Rule, Location, differences, Advice);
        }

        return Compare(Reference.End, second.Observe(commands.Count), Rule, Location, Advice)
            ?? CheckRestart(second, commands.Count);
    }

    private CheckFailure? CheckRestart(Replica replica, int index)
    {
        const string Rule = "a restart must resume from the last commit";
        const string Location = "After Dispose and Open";
        const string Advice = "Commit must store the changes and the bookmark together, and Open must return that bookmark.";
        replica.Restart();
        return replica.Open(index).Span.SequenceEqual(Replica.BookmarkOf(index))
            ? Compare(Reference.End, replica.Observe(index), Rule, Location, Advice)
            : new(Rule, Location, ["Open returned another bookmark"], Advice);
    }

    private CheckFailure? CheckRestoreInPlace(Replica replica, StateObservation middle, int half, int end)
    {
        replica.Instance.Restore(middle.Snapshot, half, isDryRun: true);
        var notRolledBack = Compare(
            Reference.End, replica.Observe(end), "a restore that is not completed must roll back", "After its Dispose",
            "A transfer or a restore can fail halfway, and the server then continues from the last commit.");
        if (notRolledBack is not null)
        {
            return notRolledBack;
        }

        replica.Instance.Restore(middle.Snapshot, half, isChecked: true);
        return Compare(
            middle, replica.Observe(half), "a restore must replace the whole state", "After restoring an earlier snapshot",
            "A backup is restored into a state that has later data. Delete all of it in the restore's transaction.");
    }

    private CheckFailure? Compare(StateObservation expected, StateObservation actual, string rule, string location, string advice)
    {
        var differences = expected.CompareWith(
            actual, subject.ComparesSnapshots, static (what, right, wrong) => $"{what} is {wrong}, expected {right}");
        return differences.Count == 0 ? null : new CheckFailure(rule, location, differences, advice);
    }

    private sealed class Replica(MachineUnderTest subject, string directory) : IDisposable
    {
        public IDurableStateMachine Machine { get; private set; } = (IDurableStateMachine)subject.Factory();

        public MachineInstance Instance => new(subject, Machine);

        public static byte[] BookmarkOf(int index) => BitConverter.GetBytes(index);

        public ReadOnlyMemory<byte> Open(int index)
        {
            try
            {
                return Machine.Open(directory);
            }
            catch (Exception exception)
            {
                throw new ThrownByMachineException("Open", index, exception);
            }
        }

        public void Commit(int index)
        {
            try
            {
                Machine.Commit(BookmarkOf(index));
            }
            catch (Exception exception)
            {
                throw new ThrownByMachineException("Commit", index, exception);
            }
        }

        public string[] Apply(IReadOnlyList<object> commands, int after, int last) =>
            [.. Enumerable.Range(after + 1, last - after).Select(index => Instance.Apply(index, commands[index - 1]))];

        /// <summary>Commits first, as a server does before it takes a snapshot.</summary>
        public StateObservation Observe(int index)
        {
            Commit(index);
            return Instance.Observe(index);
        }

        public void Restart()
        {
            Machine.Dispose();
            Machine = (IDurableStateMachine)subject.Factory();
        }

        public void Dispose() => Machine.Dispose();
    }
}
