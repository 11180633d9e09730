using Raft.Tests.Architecture.Fixtures.Left;

namespace Raft.Tests.Architecture.Fixtures.Right;

/// <summary>
/// A fixture for the cycle detection that references the <c>Left</c> folder only as the type argument of a generic method,
/// inside a lambda.
/// </summary>
internal sealed class RightEnd
{
    public static string Describe(object? end) => new Func<string>(() => end is null ? "nothing" : Of<Other>(end))();

    private static string Of<T>(object end) => end is T ? "left" : "right";
}
