using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Raft.Benchmarks.Processes;

/// <summary>
/// An LD_PRELOAD library that makes each fsync take 5 ms. Concurrent fsyncs overlap, as on a network disk. Linux only.
/// </summary>
internal sealed class SlowSync : IDisposable
{
    public const int Milliseconds = 5;

    private const string Source = """
        #include <errno.h>
        #include <sys/syscall.h>
        #include <time.h>
        #include <unistd.h>

        static int slowly(long call, int file) {
            struct timespec end;
            clock_gettime(CLOCK_MONOTONIC, &end);
            end.tv_nsec += MILLISECONDS * 1000000L;
            end.tv_sec += end.tv_nsec / 1000000000L;
            end.tv_nsec %= 1000000000L;
            int result = syscall(call, file);
            while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {}
            return result;
        }

        int fsync(int file) { return slowly(SYS_fsync, file); }
        int fdatasync(int file) { return slowly(SYS_fdatasync, file); }
        """;

    public SlowSync()
    {
        string[] arguments = ["-shared", "-fPIC", $"-DMILLISECONDS={Milliseconds}", "-o", Library, "-x", "c", "-"];
        using var compiler = Process.Start(new ProcessStartInfo("cc", arguments) { RedirectStandardInput = true })!;
        compiler.StandardInput.WriteLine(Source);
        compiler.StandardInput.Close();
        compiler.WaitForExit();
        if (compiler.ExitCode != 0)
        {
            throw new InvalidOperationException("cc failed to build the library that slows down fsync; see its error output");
        }
    }

    public string Library { get; } = Path.GetTempFileName();

    /// <summary>
    /// Resolves libc imports through the preloaded library. A server must call this first, because by default .NET looks up
    /// imports directly in libc and bypasses LD_PRELOAD.
    /// </summary>
    public static void UsePreloadedLibrary() => NativeLibrary.SetDllImportResolver(
        typeof(RaftExtension).Assembly, static (name, _, _) => name == "libc" ? NativeLibrary.GetMainProgramHandle() : 0);

    public void Dispose() => File.Delete(Library);
}
