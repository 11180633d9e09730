namespace Raft.Tests.Processes;

/// <summary>
/// The tests that run the real host in processes of its own. Those of this collection run one after the other and beside no
/// other test: they hold real partitions against real timeouts, which a busy machine would blur. Three lanes run side by side
/// before them. A test may join a lane if it measures no short time and shares no port or file.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class ProcessGroup
{
    public const string Name = "processes";

    /// <summary>The lane of tests that mostly sit out a cut or a standstill.</summary>
    public const string WaitingLane = "processes that wait";

    /// <summary>The lane of tests that mostly start and kill hosts.</summary>
    public const string StartingLane = "processes that start";

    /// <summary>The lane of tests that mostly do an operator's work.</summary>
    public const string OperatingLane = "processes that are operated";

    /// <summary>The trait <c>Category</c> of these tests. <c>dotnet test</c> skips them; <c>.ci/full</c> runs them.</summary>
    public const string Category = "Process";

    /// <summary>A second <c>Category</c> of one test for each main path. <c>.ci/run</c> runs these.</summary>
    public const string Smoke = "Smoke";
}
