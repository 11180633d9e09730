using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace Raft.Commands;

/// <summary>Finds and signals Unix processes together with their descendants.</summary>
internal static class ProcessTree
{
    private const int SigKill = 9;
    private const int SigCont = 18;
    private const int SigStop = 19;

    /// <summary>
    /// Sends a signal to processes and all their descendants. Descendants are found through <c>/proc</c>, so outside Linux only
    /// the processes themselves are signalled.
    /// </summary>
    /// <param name="roots">The ids of the root processes.</param>
    /// <param name="signal">The signal number.</param>
    /// <param name="before">On Linux, called with the target processes before they are signalled.</param>
    public static void Signal(List<int> roots, int signal, Action<IEnumerable<Member>> before)
    {
        if (!OperatingSystem.IsLinux())
        {
            roots.ForEach(root => _ = Send(root, signal));
            return;
        }

        // Suspend each process before looking for its children, so that it cannot start new ones during the traversal.
        var members = new Dictionary<int, Member>();
        for (var found = Read().Where(member => roots.Contains(member.Id)).ToList(); found.Count > 0;)
        {
            foreach (var member in found)
            {
                members.Add(member.Id, member);
                _ = Send(member.Id, SigStop);
            }

            found = [.. Read().Where(member => members.ContainsKey(member.Parent) && !members.ContainsKey(member.Id))];
        }

        before(members.Values);
        foreach (var member in members.Keys)
        {
            _ = Send(member, signal);
        }

        foreach (var member in members.Keys)
        {
            _ = Send(member, SigCont);
        }
    }

    /// <summary>Returns the given processes that are still running.</summary>
    public static ImmutableArray<Member> Running(ImmutableArray<Member> members) => members.IsEmpty
        ? []
        : [.. Read().Where(current => members.Any(recorded => (recorded.Id, recorded.Started) == (current.Id, current.Started)))];

    /// <summary>Returns the processes whose environment contains a marker. Outside Linux, there are none.</summary>
    public static ImmutableArray<Member> FindMarked(string marker)
    {
        if (!OperatingSystem.IsLinux())
        {
            return [];
        }

        // One scan misses a process that is just forking and exiting, or replacing its program.
        var bytes = Encoding.ASCII.GetBytes(marker);
        return Scan() is { IsEmpty: false } found ? found : Scan();

        ImmutableArray<Member> Scan() => [.. Read().Where(member => HasMarker(member.Id, bytes))];
    }

    /// <summary>Kills the given processes that are still running.</summary>
    public static void Kill(ImmutableArray<Member> members)
    {
        foreach (var member in Running(members))
        {
            _ = Send(member.Id, SigKill);
        }
    }

    private static bool HasMarker(int id, byte[] marker)
    {
        try
        {
            return File.ReadAllBytes($"/proc/{id}/environ").AsSpan().IndexOf(marker) >= 0;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The process has exited, or belongs to another user.
            return false;
        }
    }

    private static IEnumerable<Member> Read()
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
            catch (IOException)
            {
                // The process has exited in the meantime.
                continue;
            }

            // The command name before these fields may contain spaces and parentheses; see proc(5).
            var fields = text[(text.LastIndexOf(')') + 2)..].Split(' ');
            if (fields[0] is not ("Z" or "X"))
            {
                yield return new Member(
                    id, int.Parse(fields[1], CultureInfo.InvariantCulture), long.Parse(fields[19], CultureInfo.InvariantCulture));
            }
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Send(int process, int signal);

    /// <summary>A process in the tree.</summary>
    /// <param name="Id">The process id, which may be reused later.</param>
    /// <param name="Parent">The id of the parent, or of the process that adopted it.</param>
    /// <param name="Started">The start time, in clock ticks since boot.</param>
    public readonly record struct Member(int Id, int Parent, long Started);
}
