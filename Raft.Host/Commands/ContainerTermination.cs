using System.Runtime.InteropServices;

namespace Raft.Host.Commands;

/// <summary>
/// Lets SIGTERM end a container's first process. Linux drops the signal if that process does not handle it, so a server that
/// is still starting would run on until the engine kills it.
/// </summary>
internal static class ContainerTermination
{
    // A shell reports this for any other process that SIGTERM has ended.
    private const int TerminatedExitCode = 128 + 15;

    /// <summary>Registers the handler, which must be the process's first. Returns null unless the process id is 1.</summary>
    public static IDisposable? Register() =>
        Environment.ProcessId == 1 ? PosixSignalRegistration.Create(PosixSignal.SIGTERM, ExitUnlessHandled) : null;

    // .NET calls the latest handler first. One that stops gracefully, as a running server's does, has set Cancel by now.
    private static void ExitUnlessHandled(PosixSignalContext context)
    {
        if (!context.Cancel)
        {
            Environment.Exit(TerminatedExitCode);
        }
    }
}
