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

    /// <summary>Creates a state machine instance, and restores the initial snapshot into it if there is one.</summary>
    public MachineInstance Start()
    {
        var instance = StartEmpty();
        if (InitialSnapshot is { } blocks)
        {
            instance.Restore(blocks, 0);
        }

        return instance;
    }

    /// <summary>Creates an empty state machine instance.</summary>
    public MachineInstance StartEmpty() => new(this, RequireLowLevel(RequireInMemory(Factory())));

    /// <summary>
    /// Rejects a durable state machine, because the test kit compares in-memory fields, which do not reflect state on disk.
    /// </summary>
    public static IStateMachine RequireInMemory(IStateMachine machine) => machine is IDurableStateMachine
        ? throw new NotSupportedException(
            $"{machine.GetType().Name} keeps its state on disk; use StateMachineCheck, or a RaftTestGroup with a "
            + "StateDirectory")
        : machine;

    private static IStateMachine RequireLowLevel(IStateMachine machine) => machine is TypedStateMachine
        ? throw new NotSupportedException(
            $"{machine.GetType().Name} need not be deterministic, because only the leader runs the handlers of a "
            + "TypedStateMachine<TState>; test it with RaftTestGroup, RaftSimulation and ReleaseCheck.ReadState")
        : machine;
}
