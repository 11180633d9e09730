using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Raft.Actors.Common;

/// <summary>
/// Assertions that also run in production, as TigerBeetle's do. A failed one throws in its actor, so the node restarts from
/// its journal instead of acting on a state that no code expects.
/// </summary>
internal static class Invariant
{
    public static void Require(bool holds, [CallerArgumentExpression(nameof(holds))] string condition = "")
    {
        if (!holds)
        {
            Fail(condition);
        }
    }

    [DoesNotReturn]
    private static void Fail(string condition) =>
        throw new UnreachableException($"the assertion '{condition}' failed. This is a bug in RaftAkka; report it with the log");
}
