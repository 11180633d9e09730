using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;

namespace Raft.Simulation.Product;

/// <summary>Checks in a command's handler. A run may be discarded, so a violation counts once its failure is applied.</summary>
internal static class HandlerCheck
{
    public static void Require([DoesNotReturnIf(false)] bool holds, string violation)
    {
        if (!holds)
        {
            throw new UnreachableException(violation);
        }
    }
}
