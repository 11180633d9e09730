using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Raft.Fuzz.Running;

/// <summary>
/// Tells which branches an input has taken. SharpFuzz rewrites the assemblies under test, so that each branch counts in a map,
/// as AFL's do. An assembly in use cannot be rewritten, so the fuzzer runs again in a copy of its folder.
/// </summary>
internal static class Coverage
{
    private const int MapSize = 1 << 16;

    private static readonly string[] Assemblies =
        ["Raft.Actors.dll", "Raft.Tables.dll", "Raft.Hyperion.dll", "Hyperion.dll", "MessagePack.dll"];
    private static readonly byte[] Map = GC.AllocateArray<byte>(MapSize, pinned: true);

    /// <summary>Whether this process runs the rewritten assemblies.</summary>
    public static bool IsInstrumented { get; } =
        typeof(Apply).Assembly.GetReferencedAssemblies().Any(static name => name.Name == "SharpFuzz.Common");

    /// <summary>The count of each pair of consecutive branches since the map was last cleared.</summary>
    public static Span<byte> Counts => Map;

    /// <summary>Gives the rewritten code its map. Call it before any of that code runs.</summary>
    public static unsafe void Attach() =>
        SharpFuzz.Common.Trace.SharedMem = (byte*)Marshal.UnsafeAddrOfPinnedArrayElement(Map, 0);

    public static void Clear()
    {
        Counts.Clear();
        SharpFuzz.Common.Trace.PrevLocation = 0;
    }

    /// <summary>Runs this program with rewritten assemblies, and returns its exit code.</summary>
    public static async Task<int> RunInstrumentedAsync(IEnumerable<string> arguments)
    {
        var copy = Directory.CreateTempSubdirectory("raft-fuzz-").FullName;
        try
        {
            foreach (var file in Directory.EnumerateFiles(AppContext.BaseDirectory, "*", SearchOption.AllDirectories))
            {
                var target = Path.Combine(copy, Path.GetRelativePath(AppContext.BaseDirectory, file));
                Directory.CreateDirectory(Path.GetDirectoryName(target)!);
                File.Copy(file, target);
            }

            foreach (var assembly in Assemblies)
            {
                _ = SharpFuzz.Fuzzer.Instrument(Path.Combine(copy, assembly), static _ => true, SharpFuzz.Options.Value);
            }

            using var fuzzer = Process.Start("dotnet", [Path.Combine(copy, "Raft.Fuzz.dll"), .. arguments]);
            await fuzzer.WaitForExitAsync();
            return fuzzer.ExitCode;
        }
        finally
        {
            Directory.Delete(copy, recursive: true);
        }
    }
}
