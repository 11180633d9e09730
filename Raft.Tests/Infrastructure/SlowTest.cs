namespace Raft.Tests.Infrastructure;

/// <summary>
/// The category of inherently long-running tests that start no processes. <c>dotnet test</c> excludes them, and
/// <c>.ci/full</c> runs them in a separate step.
/// </summary>
internal static class SlowTest
{
    /// <summary>The value of the <c>Category</c> trait.</summary>
    public const string Category = "Slow";
}

/// <summary>
/// The category of tests that take seconds. <c>dotnet test</c> excludes them; <c>.ci/run</c> and <c>.ci/full</c> run them.
/// </summary>
internal static class LongTest
{
    /// <summary>The value of the <c>Category</c> trait.</summary>
    public const string Category = "Long";
}
