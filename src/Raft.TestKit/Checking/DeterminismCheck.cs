namespace Raft.TestKit.Checking;

/// <summary>
/// Applies a list of commands in three ways, which must all produce the same results and state: one at a time; in batches in
/// a <see cref="ForeignEnvironment"/> (slightly later, on another thread and with another culture); and with snapshots taken
/// and restored in between.
/// </summary>
/// <param name="subject">The state machine under test.</param>
/// <param name="describe">Formats a command for failure messages.</param>
internal sealed class DeterminismCheck(MachineUnderTest subject, Func<object, string> describe) : IMachineCheck
{
    private const int ExpectedSnapshots = 16;
    private const int CommandsDuringSnapshot = 3;

    // The delay exceeds the resolution of the system clocks, so the second instance always reads a different time.
    private static readonly TimeSpan ClockDelay = TimeSpan.FromMilliseconds(20);

    public (string[] Results, StateObservation End) Reference { get; private set; } = ([], new StateObservation([], []));

    public CheckFailure? Run(IReadOnlyList<object> commands)
    {
        var names = new Lazy<string[]>(() => [.. commands.Select(describe)]);
        try
        {
            var first = subject.Start();
            var results = new string[commands.Count];
            for (var index = 1; index <= commands.Count; index++)
            {
                results[index - 1] = first.Apply(index, commands[index - 1]);
            }

            Reference = (results, first.Observe(commands.Count));
            return CheckInForeignEnvironment(commands, names) ?? CheckSnapshots(commands, names)
                ?? (first.Hash(commands.Count) is null ? null : CompareHashes(commands, names));
        }
        catch (ThrownByMachineException exception)
        {
            return CheckFailure.FromException(names.Value, exception);
        }
    }

    private CheckFailure? CheckInForeignEnvironment(IReadOnlyList<object> commands, Lazy<string[]> names)
    {
        var (results, end) = ForeignEnvironment.Run(ClockDelay, () =>
        {
            var second = subject.Start();
            var results = new List<string>();
            while (results.Count < commands.Count)
            {
                var size = 1 + (results.Count % 5);
                results.AddRange(second.ApplyBatch(results.Count + 1, commands.Skip(results.Count).Take(size)));
            }

            return (results, second.Observe(commands.Count));
        });
        for (var position = 0; position < commands.Count; position++)
        {
            if (results[position] != Reference.Results[position])
            {
                var (left, right) = TextDifference.Between(Reference.Results[position], results[position]);
                return NondeterminismFailure(
                    $"At {CheckFailure.DescribeCommand(names.Value, position + 1)}",
                    [$"returned {left} on one instance, {right} on the other"]);
            }
        }

        var differences = Reference.End.CompareWith(
            end, subject.ComparesSnapshots,
            static (what, left, right) => $"{what}: {left} on one instance, {right} on the other");
        return differences.Count == 0 ? null : NondeterminismFailure("After the last command", differences);
    }

    private CheckFailure? CheckSnapshots(IReadOnlyList<object> commands, Lazy<string[]> names)
    {
        var random = new Random(commands.Count);
        var instance = subject.Start();
        var restoredAt = 0;
        for (var index = 1; index <= commands.Count; index++)
        {
            var result = instance.Apply(index, commands[index - 1]);
            if (result != Reference.Results[index - 1])
            {
                var (actual, expected) = TextDifference.Between(result, Reference.Results[index - 1]);
                var location = $"At {CheckFailure.DescribeCommand(names.Value, index)}";
                return restoredAt == 0
                    ? NondeterminismFailure(location, [$"returned {actual} on one instance, {expected} on the other"])
                    : IncompleteSnapshotFailure(
                        $"{location}, after restoring the snapshot of {CheckFailure.DescribeCommand(names.Value, restoredAt)}",
                        [$"returned {actual}, not {expected}"]);
            }

            if (index == commands.Count || random.Next(commands.Count) < ExpectedSnapshots)
            {
                var restored = subject.StartEmpty();
                if (CheckRestore(instance, restored, index, commands, names) is { } failure)
                {
                    return failure;
                }

                instance = restored;
                restoredAt = index;
            }
        }

        return null;
    }

    /// <summary>
    /// Compares the canonical snapshot hashes of two instances: one that only applies commands, and one that runs in a
    /// <see cref="ForeignEnvironment"/> and restores snapshots at random points. The second instance's snapshots are read
    /// only after the next command has been applied.
    /// </summary>
    private CheckFailure? CompareHashes(IReadOnlyList<object> commands, Lazy<string[]> names)
    {
        var replayed = HashesOf(commands, restores: false);
        var restored = ForeignEnvironment.Run(TimeSpan.Zero, () => HashesOf(commands, restores: true));
        return replayed.Keys.FirstOrDefault(index => replayed[index] != restored[index]) is > 0 and var first
            ? new CheckFailure(
                "its canonical snapshot differs between equal states",
                $"After {CheckFailure.DescribeCommand(names.Value, first)}",
                [$"{replayed[first]} after a replay, {restored[first]} after restores"],
                """
                Replicas would report a divergence and repair one another needlessly. CanonicalBlocks must not depend on the order
                of a Dictionary or HashSet (also one that was copied into a list), on the culture, or on later commands.
                """)
            : null;
    }

    private SortedDictionary<int, CanonicalHash?> HashesOf(IReadOnlyList<object> commands, bool restores)
    {
        var random = new Random(commands.Count);
        var instance = subject.Start();
        var hashes = new SortedDictionary<int, CanonicalHash?>();
        for (var index = 1; index <= commands.Count; index++)
        {
            instance.Apply(index, commands[index - 1]);
            if (index < commands.Count && random.Next(commands.Count) >= ExpectedSnapshots)
            {
                continue;
            }

            if (!restores)
            {
                hashes[index] = instance.Hash(index);
                continue;
            }

            var blocks = instance.TakeSnapshot(index, static () => { });
            var next = index + 1;
            var hashed = subject.StartEmpty();
            var fresh = subject.StartEmpty();
            hashed.Restore(blocks, index);
            fresh.Restore(blocks, index);
            hashes[index] = hashed.Hash(index, next > commands.Count ? null : () => hashed.Apply(next, commands[next - 1]));
            instance = fresh;
        }

        return hashes;
    }

    /// <summary>
    /// Takes a snapshot while commands continue, as a server does, and restores it into both an empty and a non-empty
    /// instance.
    /// </summary>
    private CheckFailure? CheckRestore(
        MachineInstance instance, MachineInstance fresh, int index, IReadOnlyList<object> commands, Lazy<string[]> names)
    {
        var location = CheckFailure.DescribeCommand(names.Value, index);
        var before = instance.Observe(index);
        var last = index;
        var blocks = instance.TakeSnapshot(index, () =>
        {
            if (last < Math.Min(commands.Count, index + CommandsDuringSnapshot))
            {
                instance.Apply(++last, commands[last - 1]);
            }
        });
        var read = before with { Snapshot = blocks };
        if (Differences(before, read) is [_, ..] shown)
        {
            return new CheckFailure(
                "its snapshot changes while it is read",
                $"The snapshot of {location} was read twice: once on its own, and once while later commands were applied",
                shown,
                """
                Commands continue to be applied while a snapshot is read.
                In TakeSnapshot, copy whatever they may change, or use immutable collections.
                """);
        }

        var untouched = instance.Observe(last);
        instance.Restore(blocks, index, isDryRun: true);
        if (Differences(untouched, instance.Observe(last)) is [_, ..] changed)
        {
            return new CheckFailure(
                "an abandoned restore changes its state",
                $"The snapshot of {location} was added and then disposed without Complete",
                changed,
                "Only IStateMachineRestore.Complete may change the state. Buffer the restored data until then.");
        }

        fresh.Restore(blocks, index);
        if (Differences(before, fresh.Observe(index)) is [_, ..] missing)
        {
            return IncompleteSnapshotFailure($"After restoring the snapshot of {location}", missing);
        }

        instance.Restore(blocks, index);
        return Differences(before, instance.Observe(index)) is [_, ..] left
            ? new CheckFailure(
                "a restore keeps part of the old state",
                $"After restoring the snapshot of {location} over a later state",
                left,
                "IStateMachineRestore.Complete must replace the whole state, not add to it.")
            : null;
    }

    private static CheckFailure NondeterminismFailure(string location, IReadOnlyList<string> differences) => new(
        "it is not deterministic: two instances that applied the same commands differ",
        location,
        differences,
        """
        The second instance ran slightly later, on another thread with another culture, and received the commands in batches.
        Apply may depend only on the command and the state: no clock (use Command.Timestamp),
        no Random, no Guid.NewGuid, no culture, no order of a HashSet or Dictionary.
        """);

    private static CheckFailure IncompleteSnapshotFailure(string location, IReadOnlyList<string> differences) => new(
        "its snapshot does not contain its whole state",
        location,
        differences,
        """
        The snapshot omits this value, or the restore does not read it.
        If a field is not part of the state (a cache, a diagnostic counter), list it in IgnoredFields.
        """);

    private IReadOnlyList<string> Differences(StateObservation expected, StateObservation found) => expected.CompareWith(
        found, subject.ComparesSnapshots, static (what, before, after) => $"{what} is {after}, not {before}");
}
