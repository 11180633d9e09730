using Raft.Tests.Architecture.Fixtures.Right;

namespace Raft.Tests.Architecture.Fixtures.Left;

/// <summary>References the other folder only in a method body.</summary>
internal static class LeftEnd
{
    public static string Name() => RightEnd.Describe(null);
}
