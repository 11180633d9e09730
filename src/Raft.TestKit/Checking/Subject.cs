using Raft.Actors.StateMachine;

namespace Raft.TestKit.Checking;

/// <summary>The state machine under test, and how to look at it.</summary>
/// <param name="Factory">Makes the state machine.</param>
/// <param name="Queries">The queries that show its state.</param>
/// <param name="IgnoredFields">Fields that say nothing about its state.</param>
/// <param name="Begin">The blocks of the snapshot that it begins with; null: it begins empty.</param>
/// <param name="Version">The group's version; null: the highest that it supports.</param>
internal sealed record Subject(
    Func<IStateMachine> Factory,
    IReadOnlyList<object> Queries,
    IReadOnlyCollection<string> IgnoredFields,
    ImmutableArray<byte[]>? Begin,
    int? Version)
{
    /// <summary>Whether equal states must give equal snapshots.</summary>
    public required bool ComparesSnapshots { get; init; }

    /// <summary>A new instance, in the state that all begin with.</summary>
    public Instance Start()
    {
        var instance = StartEmpty();
        if (Begin is { } blocks)
        {
            instance.Restore(blocks, 0);
        }

        return instance;
    }

    /// <summary>A new instance without a state.</summary>
    public Instance StartEmpty() => new(this, InMemory(Factory()));

    /// <summary>The checks compare fields, and those say nothing of a state on disk.</summary>
    public static IStateMachine InMemory(IStateMachine machine) => machine is IDurableStateMachine
        ? throw new NotSupportedException(
            $"{machine.GetType().Name} keeps its state on disk; test it in a RaftTestGroup with a StateDirectory")
        : machine;
}
