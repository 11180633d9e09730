using Raft.Actors.StateMachine;

namespace Raft.TestKit.Checking;

/// <summary>Describes the state machine under test and how to observe its state.</summary>
/// <param name="Factory">Creates the state machine.</param>
/// <param name="Queries">The queries that reveal its state.</param>
/// <param name="IgnoredFields">The fields to exclude from comparisons.</param>
/// <param name="InitialSnapshot">The blocks of the initial snapshot, or null to start empty.</param>
/// <param name="Version">The group version, or null for the highest that the state machine supports.</param>
internal sealed record MachineUnderTest(
    Func<IStateMachine> Factory,
    IReadOnlyList<object> Queries,
    IReadOnlyCollection<string> IgnoredFields,
    ImmutableArray<byte[]>? InitialSnapshot,
    int? Version)
{
    /// <summary>Whether equal states must produce identical snapshots.</summary>
    public required bool ComparesSnapshots { get; init; }

    /// <summary>Creates an instance in the initial state.</summary>
    public MachineInstance Start()
    {
        var instance = StartEmpty();
        if (InitialSnapshot is { } blocks)
        {
            instance.Restore(blocks, 0);
        }

        return instance;
    }

    /// <summary>Creates an empty instance.</summary>
    public MachineInstance StartEmpty() => new(this, RequireInMemory(Factory()));

    /// <summary>
    /// Rejects a durable state machine, because the checks compare fields, which do not reflect state on disk.
    /// </summary>
    public static IStateMachine RequireInMemory(IStateMachine machine) => machine is IDurableStateMachine
        ? throw new NotSupportedException(
            $"{machine.GetType().Name} keeps its state on disk; test it in a RaftTestGroup with a StateDirectory")
        : machine;
}
