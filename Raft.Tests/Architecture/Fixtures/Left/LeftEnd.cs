using Raft.Tests.Architecture.Fixtures.Right;

namespace Raft.Tests.Architecture.Fixtures.Left;

/// <summary>A fixture for the cycle detection that references the <c>Right</c> folder only in a method body.</summary>
internal static class LeftEnd
{
    public static string Name() => RightEnd.Describe(null);
}
