using Raft.Actors.Protocol.Wire;
using Raft.TestKit.Checking;
using Raft.TestKit.Groups;
using Raft.TestKit.Histories;
using Raft.TestKit.Transactions;
using Raft.TestKit.World;

namespace Raft.TestKit;

/// <summary>Tests a state machine in a deterministic simulation of a Raft group with injected faults.</summary>
/// <param name="factory">Creates an empty state machine, as for a new server.</param>
/// <remarks>
/// Three clients send your commands and queries while servers are killed, isolated and paused, take snapshots, and wait for
/// stalled disks. All servers must return the same results and converge to the same state, and every result must match that
/// of a single instance that applies the same log. One seed takes about a second.
/// <para>The commands of a <see cref="TypedStateMachine{TState}"/> may be random, and may throw. Each applied transaction must
/// have read what the rows then held, and each index must match its rows.</para>
/// </remarks>
/// <example>
/// Running one seed:
/// <code>
/// new RaftSimulation(() => new Ledger()).Run(seed, random => new Deposit("bob", random.Next(100)));
/// </code>
/// </example>
public sealed class RaftSimulation(Func<IStateMachine> factory)
{
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(60);

    /// <summary>
    /// For a low-level state machine, the types of the commands, queries and results that are not raw bytes. Empty by default.
    /// </summary>
    public IReadOnlyList<Type> Types { get; init; } = [];

    /// <summary>The queries that clients send in addition to commands. Empty by default.</summary>
    public IReadOnlyList<object> Queries { get; init; } = [];

    /// <summary>The fields to exclude when states are compared. See <see cref="StateMachineCheck.IgnoredFields"/>.</summary>
    public IReadOnlyCollection<string> IgnoredFields { get; init; } = [];

    /// <summary>
    /// Formats a command or query for failure messages. Raw bytes are passed as <c>byte[]</c>. If null (the default),
    /// messages show the type and fields, or the bytes.
    /// </summary>
    public Func<object, string>? Describe { get; init; }

    /// <summary>How long faults are injected, in virtual time. Must be positive. The default is 30 seconds.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Runs the simulation for one seed. If the state machine is deterministic, the same seed always produces the same run.
    /// </summary>
    /// <param name="seed">
    /// Determines which faults occur and when, and seeds the random generator passed to <paramref name="next"/>.
    /// </param>
    /// <param name="next">Creates the next command. It must use no source of randomness other than its argument.</param>
    /// <returns>Statistics of the run, with which a test can assert that it exercised enough.</returns>
    /// <exception cref="StateMachineCheckException">
    /// A check failed. The message describes the failure and includes the seed.
    /// </exception>
    public RaftSimulationResult Run(int seed, Func<Random, object> next)
    {
        var declared = (MachineUnderTest.RequireInMemory(factory()) as TypedStateMachine)?.Validate().MessageTypes ?? [];
        var world = new SimulatedWorld((ulong)seed, new Trace(false), Types.Concat(declared));
        var log = new AppliedLog(Describe ?? ValueFormatter.Format, RaftSerialization.CodecOf(world.System));
        var serial = new SerialExecution(log.Report);
        var group = new SimulatedGroup(
            world, GroupFaults.Plan((ulong)seed), server => new RecordedMachine(server.Id.Value, serial.Attach(factory()), log));
        var faults = new GroupFaults(world, group);
        var random = new Random(seed);
        var clients = new RecordedClients(world, group, log, () => next(random), Queries);

        world.RunUntil(Duration, () => log.Failure is not null);
        clients.Stop();
        faults.Stop();
        world.RunUntil(world.Elapsed + RecoveryTimeout, () => log.Failure is not null || group.HasConverged);
        if (log.Failure is null && !group.HasConverged)
        {
            log.Report(new CheckFailure(
                "the group does not recover", $"{RecoveryTimeout.TotalSeconds} s after the last fault", [group.Describe()],
                "If your state machine does not throw, this is a bug in RaftAkka. Please report it."));
        }

        if ((log.Failure ?? CompareWithReference(group, log, clients.Results)) is { } failure)
        {
            throw new StateMachineCheckException(
                $"""
                {failure.ToMessage(factory())}
                Seed {seed} reproduces this run. The last injected faults were:
                {string.Join('\n', faults.Injected.TakeLast(5).Select(static fault => $"  {fault}"))}
                """,
                failure.Cause);
        }

        return new RaftSimulationResult(log.Entries.Count(), clients.Results.Count, faults.Injected.Count, log.Restores)
        {
            FailedCommands = log.FailedCommands,
        };
    }

    /// <summary>
    /// Replays the log on a single reference instance. That instance must reproduce every result that a client received, and
    /// reach the same state as every server.
    /// </summary>
    private CheckFailure? CompareWithReference(SimulatedGroup group, AppliedLog log, IEnumerable<ObservedResult> observed)
    {
        var machine = factory();
        var advice = machine is TypedStateMachine
            ? "A query must depend only on the state here. Leave one that reads a clock or a service out of Queries."
            : """
              Apply is not deterministic, Query changes the state, or a snapshot does not contain the whole state.
              Run StateMachineCheck to find out which.
              """;
        var subject = new MachineUnderTest(factory, Queries, IgnoredFields, null, null) { ComparesSnapshots = false };
        log.FirstEpoch?.StartIn(machine);
        var results = new Queue<ObservedResult>(observed.OrderBy(static result => result.Index));
        foreach (var entry in log.Entries)
        {
            while (results.TryPeek(out var read) && read.Index < entry.Index)
            {
                if (Check(results.Dequeue()) is { } failure)
                {
                    return failure;
                }
            }

            if (entry.Replay(machine) is var result && result != entry.Result)
            {
                return Mismatch($"At entry {entry.Index} ({entry.Text})", entry.Result, result);
            }
        }

        if (results.Select(Check).FirstOrDefault(static failure => failure is not null) is { } last)
        {
            return last;
        }

        var expected = new MachineInstance(subject, machine).Observe(0);
        foreach (var server in group.Servers)
        {
            var found = new MachineInstance(subject, ((RecordedMachine)server.StateMachine!).Machine).Observe(0);
            var differences = expected.CompareWith(
                found, comparesSnapshots: machine is TypedStateMachine,
                (what, expectedText, foundText) => $"{what} is {foundText} on {server.Id}, not {expectedText}");
            if (differences.Count > 0)
            {
                return new CheckFailure(
                    "a server's state does not match its log", "At the end", differences,
                    advice + "\nIf the state does not depend on a field, name it in IgnoredFields.");
            }
        }

        return null;

        CheckFailure? Check(ObservedResult actual)
        {
            var expected = actual.Query is null
                ? log.Find(actual.Index)?.Result ?? "nothing: no server applied it"
                : new MachineInstance(subject, machine).Query(actual.Query);
            return expected == actual.Result
                ? null
                : Mismatch($"At entry {actual.Index} ({actual.Text})", actual.Result, expected);
        }

        CheckFailure Mismatch(string location, string actual, string expected)
        {
            var (actualText, expectedText) = TextDifference.Between(actual, expected);
            return new CheckFailure(
                "its results do not match a replay of the log", location,
                [$"the group returned {actualText}; a single instance that applied the same log returned {expectedText}"],
                advice);
        }
    }
}

/// <summary>Statistics of one <see cref="RaftSimulation"/> run.</summary>
/// <param name="Commands">The number of commands that the group applied.</param>
/// <param name="Responses">The number of commands and queries for which a client received a result.</param>
/// <param name="Faults">The number of injected faults.</param>
/// <param name="Restores">The number of times that a server restored a snapshot.</param>
public sealed record RaftSimulationResult(int Commands, int Responses, int Faults, int Restores)
{
    /// <summary>The number of commands for which a client received <see cref="CommandFailed"/>.</summary>
    public int FailedCommands { get; init; }
}
