namespace Raft.TestKit.Checking;

/// <summary>
/// Applies a list of commands in three ways, which must all produce the same results and state: one at a time; in batches in
/// an <see cref="AnotherServer"/> (slightly later, on another thread and with another culture); and with snapshots taken and
/// restored in between.
/// </summary>
/// <param name="subject">The state machine under test.</param>
/// <param name="describe">Formats a command for failure messages.</param>
internal sealed class Trial(Subject subject, Func<object, string> describe)
{
    private const int MostSnapshots = 16;
    private const int CommandsBesideASnapshot = 3;

    // Longer than the resolution of the system clocks.
    private static readonly TimeSpan ALittleLater = TimeSpan.FromMilliseconds(20);

    /// <summary>The results and final state of the reference run of the most recent command list.</summary>
    public (string[] Answers, Sight End) Seen { get; private set; } = ([], new Sight([], []));

    /// <summary>Runs all checks on a list of commands.</summary>
    /// <returns>The first failure, or null if all checks pass.</returns>
    public Flaw? Run(IReadOnlyList<object> commands)
    {
        var names = new Lazy<string[]>(() => [.. commands.Select(describe)]);
        try
        {
            var first = subject.Start();
            Seen = ([.. commands.Select((command, place) => first.Apply(place + 1, command))], first.Look(commands.Count));
            return OnAnotherServer(commands, names) ?? ThroughSnapshots(commands, names)
                ?? (first.Hash(commands.Count) is null ? null : CompareHashes(commands, names));
        }
        catch (ThrownByMachineException thrown)
        {
            return Flaw.Thrown(names.Value, thrown);
        }
    }

    private Flaw? OnAnotherServer(IReadOnlyList<object> commands, Lazy<string[]> names)
    {
        var (answers, end) = AnotherServer.Run(ALittleLater, () =>
        {
            var second = subject.Start();
            var answers = new List<string>();
            while (answers.Count < commands.Count)
            {
                var size = 1 + (answers.Count % 5);
                answers.AddRange(second.ApplyBatch(answers.Count + 1, commands.Skip(answers.Count).Take(size)));
            }

            return (answers, second.Look(commands.Count));
        });
        for (var place = 0; place < commands.Count; place++)
        {
            if (answers[place] != Seen.Answers[place])
            {
                var (one, other) = TextDifference.Between(Seen.Answers[place], answers[place]);
                return IsNotDeterministic(
                    $"At {Flaw.NameOf(names.Value, place + 1)}", [$"returned {one} on one instance, {other} on the other"]);
            }
        }

        var differences = Seen.End.Against(
            end, subject.ComparesSnapshots, static (what, one, other) => $"{what}: {one} on one instance, {other} on the other");
        return differences.Count == 0 ? null : IsNotDeterministic("After the last command", differences);
    }

    private Flaw? ThroughSnapshots(IReadOnlyList<object> commands, Lazy<string[]> names)
    {
        var random = new Random(commands.Count);
        var instance = subject.Start();
        var restoredAt = 0;
        for (var index = 1; index <= commands.Count; index++)
        {
            var answer = instance.Apply(index, commands[index - 1]);
            if (answer != Seen.Answers[index - 1])
            {
                var (one, other) = TextDifference.Between(answer, Seen.Answers[index - 1]);
                var here = $"At {Flaw.NameOf(names.Value, index)}";
                return restoredAt == 0
                    ? IsNotDeterministic(here, [$"returned {one} on one instance, {other} on the other"])
                    : Forgets(
                        $"{here}, after restoring the snapshot of {Flaw.NameOf(names.Value, restoredAt)}",
                        [$"returned {one}, not {other}"]);
            }

            if (index == commands.Count || random.Next(commands.Count) < MostSnapshots)
            {
                var restored = subject.StartEmpty();
                if (Restore(instance, restored, index, commands, names) is { } flaw)
                {
                    return flaw;
                }

                (instance, restoredAt) = (restored, index);
            }
        }

        return null;
    }

    /// <summary>
    /// Compares the canonical snapshots of an instance that only applies commands with those of an instance, run in an
    /// <see cref="AnotherServer"/>, that restores snapshots at random points. The latter's snapshots are read only after the
    /// next command has been applied.
    /// </summary>
    private Flaw? CompareHashes(IReadOnlyList<object> commands, Lazy<string[]> names)
    {
        var replayed = HashesOf(commands, restores: false);
        var restored = AnotherServer.Run(TimeSpan.Zero, () => HashesOf(commands, restores: true));
        return replayed.Keys.FirstOrDefault(index => replayed[index] != restored[index]) is > 0 and var first
            ? new Flaw(
                "its canonical snapshot differs between equal states",
                $"After {Flaw.NameOf(names.Value, first)}",
                [$"{replayed[first]} after a replay, {restored[first]} after restores"],
                """
                Replicas would report a divergence and repair one another needlessly. CanonicalBlocks must not depend on the order
                of a Dictionary or HashSet (also one that was copied into a list), on the culture, or on later commands.
                """)
            : null;
    }

    private SortedDictionary<int, StateHash?> HashesOf(IReadOnlyList<object> commands, bool restores)
    {
        var (random, instance, hashes) = (new Random(commands.Count), subject.Start(), new SortedDictionary<int, StateHash?>());
        for (var index = 1; index <= commands.Count; index++)
        {
            instance.Apply(index, commands[index - 1]);
            if (index < commands.Count && random.Next(commands.Count) >= MostSnapshots)
            {
                continue;
            }

            if (!restores)
            {
                hashes[index] = instance.Hash(index);
                continue;
            }

            var (blocks, next) = (instance.TakeSnapshot(index, static () => { }), index + 1);
            var (hashed, fresh) = (subject.StartEmpty(), subject.StartEmpty());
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
    private Flaw? Restore(
        Instance instance, Instance fresh, int index, IReadOnlyList<object> commands, Lazy<string[]> names)
    {
        var here = Flaw.NameOf(names.Value, index);
        var before = instance.Look(index);
        var last = index;
        var blocks = instance.TakeSnapshot(index, () =>
        {
            if (last < Math.Min(commands.Count, index + CommandsBesideASnapshot))
            {
                instance.Apply(++last, commands[last - 1]);
            }
        });
        var read = before with { Snapshot = blocks };
        if (Differences(before, read) is [_, ..] shown)
        {
            return new Flaw(
                "its snapshot changes while it is read",
                $"The snapshot of {here} was read twice: once on its own, and once while later commands were applied",
                shown,
                """
                Commands continue to be applied while a snapshot is read.
                In TakeSnapshot, copy whatever they may change, or use immutable collections.
                """);
        }

        var untouched = instance.Look(last);
        instance.Restore(blocks, index, isOnTrial: true);
        if (Differences(untouched, instance.Look(last)) is [_, ..] changed)
        {
            return new Flaw(
                "an abandoned restore changes its state",
                $"The snapshot of {here} was added and then disposed without Complete",
                changed,
                "Only IStateMachineRestore.Complete may change the state. Buffer the restored data until then.");
        }

        fresh.Restore(blocks, index);
        if (Differences(before, fresh.Look(index)) is [_, ..] forgotten)
        {
            return Forgets($"After restoring the snapshot of {here}", forgotten);
        }

        instance.Restore(blocks, index);
        return Differences(before, instance.Look(index)) is [_, ..] left
            ? new Flaw(
                "a restore keeps part of the old state",
                $"After restoring the snapshot of {here} over a later state",
                left,
                "IStateMachineRestore.Complete must replace the whole state, not add to it.")
            : null;
    }

    private static Flaw IsNotDeterministic(string place, IReadOnlyList<string> what) => new(
        "it is not deterministic: two instances that applied the same commands differ",
        place,
        what,
        """
        The second instance ran slightly later, on another thread with another culture, and received the commands in batches.
        Apply may depend only on the command and the state: no clock (use Command.Timestamp or LogTime), no Random,
        no Guid.NewGuid, no culture, no order of a HashSet or Dictionary.
        """);

    private static Flaw Forgets(string place, IReadOnlyList<string> what) => new(
        "its snapshot does not contain its whole state",
        place,
        what,
        """
        The snapshot omits this value, or the restore does not read it.
        If a field is not part of the state (a cache, a diagnostic counter), list it in IgnoredFields.
        """);

    private IReadOnlyList<string> Differences(Sight expected, Sight found) => expected.Against(
        found, subject.ComparesSnapshots, static (what, before, after) => $"{what} is {after}, not {before}");
}
