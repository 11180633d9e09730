namespace Raft.Tests.Infrastructure;

/// <summary>
/// Detects a CI build (<c>CI=true</c>), in which a test whose tools are missing fails instead of being skipped.
/// </summary>
internal static class BuildServer
{
    public static bool IsDetected { get; } =
        string.Equals(Environment.GetEnvironmentVariable("CI"), "true", StringComparison.OrdinalIgnoreCase);
}
