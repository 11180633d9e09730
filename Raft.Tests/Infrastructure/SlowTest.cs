namespace Raft.Tests.Infrastructure;

/// <summary>
/// Tests that wait or compute for long by their nature, but start no processes. <c>dotnet test</c> leaves them out, and
/// <c>.ci/full</c> runs them in a step of their own.
/// </summary>
internal static class SlowTest
{
    /// <summary>The trait <c>Category</c> of these tests.</summary>
    public const string Category = "Slow";
}

/// <summary>Tests that take more than about five seconds. <c>dotnet test</c> leaves them out; both CI scripts run them.</summary>
internal static class LongTest
{
    /// <summary>The trait <c>Category</c> of these tests.</summary>
    public const string Category = "Long";
}
