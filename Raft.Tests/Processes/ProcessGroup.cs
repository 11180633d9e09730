namespace Raft.Tests.Processes;

/// <summary>
/// The xUnit collection of tests that run the real host in separate processes. Its tests run one at a time and never in
/// parallel with other tests, because they check real network partitions against real timeouts, which a busy machine would
/// distort. Three other collections run in parallel with each other before it. A test may join one of those if it measures no
/// short interval, shares no port or file, and leaves the others enough CPU time to start their hosts.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class ProcessGroup
{
    public const string Name = "processes";

    /// <summary>The parallel collection of tests that mostly wait out a network partition or a pause.</summary>
    public const string WaitingCollection = "processes that wait";

    /// <summary>The parallel collection of tests that mostly start and kill hosts.</summary>
    public const string RestartCollection = "processes that start";

    /// <summary>The parallel collection of tests that mostly perform operator tasks.</summary>
    public const string OperationsCollection = "processes that are operated";

    /// <summary>The <c>Category</c> trait of these tests. <c>dotnet test</c> skips them; <c>.ci/full</c> runs them.</summary>
    public const string Category = "Process";

    /// <summary>An additional <c>Category</c> for one test of each main path. <c>.ci/run</c> runs these.</summary>
    public const string Smoke = "Smoke";

    /// <summary>An additional <c>Category</c> for one quick test each of a kill, a power loss and TLS.</summary>
    public const string Gate = "Gate";
}
