using Raft.Actors.StateMachine;
using Raft.TestKit.Checking;
using Raft.TestKit.Groups;
using Raft.TestKit.Histories;
using Raft.TestKit.World;

namespace Raft.TestKit;

/// <summary>
/// Runs your state machine in a simulated group, while servers are killed, cut off, stand still, take snapshots and wait for hung
/// disks. Three clients send your commands and queries meanwhile. All servers must answer alike and come to the same state, and
/// every answer must be the one that a single instance gives which applies the same log. A seed takes about a
/// second.
/// </summary>
/// <param name="factory">Makes a state machine without any state, as for a server.</param>
/// <example><code>
/// new RaftSimulation(() => new Ledger()) { Types = [typeof(Deposit)] }
///     .Run(seed, random => new Deposit("bob", random.Next(100)));
/// </code></example>
public sealed class RaftSimulation(Func<IStateMachine> factory)
{
    private static readonly TimeSpan LongestRecovery = TimeSpan.FromSeconds(60);

    /// <summary>Types of commands, queries and answers that are not bytes, as in <c>raft.types</c>; none by default.</summary>
    public IReadOnlyList<Type> Types { get; init; } = [];

    /// <summary>The queries of clients beside their commands; none by default.</summary>
    public IReadOnlyList<object> Queries { get; init; } = [];

    /// <summary>As <see cref="StateMachineCheck.IgnoredFields"/>.</summary>
    public IReadOnlyCollection<string> IgnoredFields { get; init; } = [];

    /// <summary>Puts a command or query into words, for messages. Bytes come as <c>byte[]</c>. Null, the default: its type and
    /// fields, or its bytes.</summary>
    public Func<object, string>? Describe { get; init; }

    /// <summary>For how long the group is disturbed, in virtual time; above zero, 30 seconds by default.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Runs one seed. The same seed always runs the same way, if the state machine is deterministic.</summary>
    /// <param name="seed">Decides what befalls the group, and when, and begins the random numbers of the commands.</param>
    /// <param name="next">Makes the next command. It draws from the random numbers alone.</param>
    /// <returns>What happened, so that your test can tell whether it was enough.</returns>
    /// <exception cref="StateMachineCheckException">Something went wrong. The message says what, and names the seed.</exception>
    public RaftSimulationResult Run(int seed, Func<Random, object> next)
    {
        Subject.InMemory(factory());
        var world = new SimulatedWorld((ulong)seed, new Trace(false), Types);
        var log = new AppliedLog(Describe ?? ValueText.Of);
        var group = new SimulatedGroup(
            world, GroupFaults.Plan((ulong)seed), server => new RecordedMachine(server.Id.Value, factory(), log));
        var faults = new GroupFaults(world, group);
        var random = new Random(seed);
        var clients = new RecordedClients(world, group, log, () => next(random), Queries);

        world.RunUntil(Duration, () => log.Flaw is not null);
        clients.End();
        faults.End();
        world.RunUntil(world.Elapsed + LongestRecovery, () => log.Flaw is not null || group.IsAtRest);
        if (log.Flaw is null && !group.IsAtRest)
        {
            log.Report(new Flaw(
                "the group does not recover", $"{LongestRecovery.TotalSeconds} s after the last fault", [group.InWords()],
                "This is a bug of RaftAkka, if your state machine does not throw. Please report it."));
        }

        if ((log.Flaw ?? CompareWithOne(group, log, clients.Told)) is { } flaw)
        {
            throw new StateMachineCheckException(
                $"""
                {flaw.Of(factory())}
                Seed {seed} repeats this run. What befell the group last:
                {string.Join('\n', faults.Struck.TakeLast(5).Select(static fault => $"  {fault}"))}
                """,
                flaw.Cause);
        }

        return new RaftSimulationResult(log.Entries.Count(), clients.Told.Count, faults.Struck.Count, log.Restores);
    }

    /// <summary>
    /// The log says in which order everything happened. One instance that applies it must give every answer that a client
    /// got, and come to the state that all servers have.
    /// </summary>
    private Flaw? CompareWithOne(SimulatedGroup group, AppliedLog log, IEnumerable<ToldAnswer> told)
    {
        const string Advice =
            """
            Apply is not deterministic, Query changes the state, or a snapshot does not hold all of it.
            StateMachineCheck says which.
            """;
        var subject = new Subject(factory, Queries, IgnoredFields, null, null) { ComparesSnapshots = false };
        var machine = factory();
        var answers = new Queue<ToldAnswer>(told.OrderBy(static answer => answer.Index));
        foreach (var entry in log.Entries)
        {
            while (answers.TryPeek(out var read) && read.Index < entry.Index)
            {
                if (Check(answers.Dequeue()) is { } flaw)
                {
                    return flaw;
                }
            }

            if (entry.Replay(machine) is var answer && answer != entry.Answer)
            {
                return Differs($"At entry {entry.Index} ({entry.Text})", entry.Answer, answer);
            }
        }

        if (answers.Select(Check).FirstOrDefault(static flaw => flaw is not null) is { } last)
        {
            return last;
        }

        var expected = new Instance(subject, machine).Look(0);
        foreach (var server in group.Servers)
        {
            var found = new Instance(subject, ((RecordedMachine)server.StateMachine!).Machine).Look(0);
            var differences = expected.Against(
                found, false,
                (what, one, other) => $"{what} is {other} on {server.Id}, not {one}");
            if (differences.Count > 0)
            {
                return new Flaw(
                    "a server's state is not that of its log", "At the end", differences,
                    Advice + "\nIf the state does not depend on a field, name it in IgnoredFields.");
            }
        }

        return null;

        Flaw? Check(ToldAnswer given)
        {
            var expected = given.Query is null
                ? log.Find(given.Index)?.Answer ?? "nothing: no server applied it"
                : new Instance(subject, machine).Ask(given.Query);
            return expected == given.Answer ? null : Differs($"At entry {given.Index} ({given.Text})", given.Answer, expected);
        }

        static Flaw Differs(string place, string given, string expected)
        {
            var (one, other) = TextDifference.Between(given, expected);
            return new Flaw(
                "the log does not explain its answers", place,
                [$"the group answered {one}; one instance that applied the same log answers {other}"], Advice);
        }
    }
}

/// <summary>The report of a simulation.</summary>
/// <param name="Commands">How many commands the group applied.</param>
/// <param name="Answers">How many commands and queries were answered to clients.</param>
/// <param name="Faults">How many things befell the group.</param>
/// <param name="Restores">How often a server restored a snapshot.</param>
public sealed record RaftSimulationResult(int Commands, int Answers, int Faults, int Restores);
