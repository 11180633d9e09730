using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Raft.Host.CommandLine;

/// <summary>Processes on Unix, and whom they have started.</summary>
internal static class ProcessTree
{
    private const int KillNow = 9;
    private const int Continue = 18;
    private const int Stop = 19;

    /// <summary>
    /// Sends a signal to a process and to all that it has started; <c>/proc</c> tells who that is, so elsewhere than on Linux
    /// only the process itself gets it.
    /// </summary>
    /// <param name="root">The process.</param>
    /// <param name="signal">The signal's number.</param>
    /// <param name="before">On Linux it is told who gets the signal, before they do.</param>
    public static void Signal(int root, int signal, Action<IEnumerable<Member>> before)
    {
        if (!OperatingSystem.IsLinux())
        {
            _ = Send(root, signal);
            return;
        }

        // A stopped process starts no other meanwhile.
        var members = new Dictionary<int, Member>();
        for (var found = Read().Where(member => member.Id == root).ToList(); found.Count > 0;)
        {
            foreach (var member in found)
            {
                members.Add(member.Id, member);
                _ = Send(member.Id, Stop);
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
            _ = Send(member, Continue);
        }
    }

    /// <summary>Those of the members that still run.</summary>
    public static ImmutableArray<Member> Running(ImmutableArray<Member> members) => members.IsEmpty
        ? []
        : [.. Read().Where(now => members.Any(then => (then.Id, then.Started) == (now.Id, now.Started)))];

    /// <summary>Kills those of the members that still run.</summary>
    public static void Kill(ImmutableArray<Member> members)
    {
        foreach (var member in Running(members))
        {
            _ = Send(member.Id, KillNow);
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
                // It has ended meanwhile.
                continue;
            }

            // The name before it may have spaces and brackets: proc(5).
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

    /// <summary>A process.</summary>
    /// <param name="Id">Its id, which another process may have later.</param>
    /// <param name="Parent">The process that has started it, or has taken it over.</param>
    /// <param name="Started">When it was started, in ticks since the machine was.</param>
    public readonly record struct Member(int Id, int Parent, long Started);
}
