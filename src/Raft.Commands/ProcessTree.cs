using System.Globalization;
using System.Runtime.InteropServices;

namespace Raft.Commands;

/// <summary>Finds and signals Unix processes together with their descendants. Only Linux lists them, in <c>/proc</c>.</summary>
internal static class ProcessTree
{
    private const int SigCont = 18;
    private const int SigStop = 19;
    private const int SetChildSubreaper = 36;
    private const int NoHang = 1;

    /// <summary>On Linux, makes this process the parent of each descendant whose own parent exits.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">The kernel has refused.</exception>
    public static void AdoptOrphans()
    {
        if (OperatingSystem.IsLinux() && Control(SetChildSubreaper, 1, 0, 0, 0) != 0)
        {
            throw new System.ComponentModel.Win32Exception();
        }
    }

    /// <summary>Returns the children of this process, also those that have exited and are not reaped yet.</summary>
    public static List<int> FindChildren() => OperatingSystem.IsLinux()
        ? [.. Read().Where(static member => member.Parent == Environment.ProcessId).Select(static member => member.Id)]
        : [];

    /// <summary>Reaps an adopted child, and returns whether it had exited.</summary>
    public static bool TryReap(int child) => Wait(child, 0, NoHang) != 0;

    /// <summary>Sends a signal to processes and, on Linux, to all their descendants.</summary>
    public static void Signal(List<int> roots, int signal)
    {
        if (!OperatingSystem.IsLinux())
        {
            roots.ForEach(root => _ = Send(root, signal));
            return;
        }

        // Suspend each process before looking for its children, so that it cannot start new ones during the traversal.
        var members = new List<int>();
        for (var found = roots; found.Count > 0;)
        {
            found.ForEach(static member => _ = Send(member, SigStop));
            members.AddRange(found);
            found = [.. Read().Where(one => members.Contains(one.Parent)).Select(static one => one.Id).Except(members)];
        }

        members.ForEach(member => _ = Send(member, signal));
        members.ForEach(static member => _ = Send(member, SigCont));
    }

    private static IEnumerable<(int Id, int Parent)> Read()
    {
        foreach (var directory in Directory.EnumerateDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(directory), NumberStyles.None, CultureInfo.InvariantCulture, out var id))
            {
                continue;
            }

            string text;
            try
            {
                text = File.ReadAllText($"{directory}/stat");
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // The process has exited in the meantime, or /proc hides those of other users.
                continue;
            }

            // The command name before these fields may contain spaces and parentheses; see proc(5).
            var fields = text[(text.LastIndexOf(')') + 2)..].Split(' ');
            yield return (id, int.Parse(fields[1], CultureInfo.InvariantCulture));
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Send(int process, int signal);

    [DllImport("libc", EntryPoint = "waitpid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Wait(int process, nint status, int options);

    [DllImport("libc", EntryPoint = "prctl", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Control(int option, nuint second, nuint third, nuint fourth, nuint fifth);
}
