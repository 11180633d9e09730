using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Raft.Host.CommandLine;

/// <summary>
/// A process that ends with this one, and so does all that it has started. It gets the signals that ask this one to end. If
/// this one is killed, a shell beside it (on Unix) reads the end of its input, and kills the other.
/// </summary>
internal sealed class GuardedProcess : IDisposable
{
    private const string Shell = "/bin/sh";

    private const string MarkVariable = "RAFT_LOCK_GUARDIAN";

    /// <summary>
    /// It stops each process before it asks for its children, so that nobody starts more of them. If this process is killed
    /// before it has named the other one, the shell finds that by a mark in its environment.
    /// </summary>
    private const string Watch = """
        trap '' HUP INT QUIT TERM
        end() {
            kill -STOP "$1"
            for child in $(cat /proc/"$1"/task/*/children || pgrep -P "$1"); do end "$child"; done
            kill -KILL "$1"
        }
        echo ready
        read -r guarded || guarded=$(grep -ls "$1" /proc/[0-9]*/environ | cut -d/ -f3)
        while read -r line; do guarded=$line; done
        for process in $guarded; do end "$process" 2>/dev/null; done
        """;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly Process _process;
    private readonly ImmutableArray<PosixSignalRegistration> _signals;

    private Process? _watcher;
    private bool _isStarted;
    private ImmutableArray<ProcessTree.Member> _signalled = [];

    public GuardedProcess(ProcessStartInfo start)
    {
        _process = new Process { StartInfo = start };
        _signals =
        [
            // A terminal sends Ctrl-C to the process too.
            PosixSignalRegistration.Create(PosixSignal.SIGINT, static signal => signal.Cancel = true),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal => PassOn(signal, 1)),
            PosixSignalRegistration.Create(PosixSignal.SIGQUIT, signal => PassOn(signal, 3)),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => PassOn(signal, 15)),
        ];
    }

    /// <exception cref="System.ComponentModel.Win32Exception">It cannot be started.</exception>
    public void Start()
    {
        lock (_lock)
        {
            if (File.Exists(Shell))
            {
                var mark = _process.StartInfo.Environment[MarkVariable] = Guid.NewGuid().ToString("N");
                _watcher = Process.Start(new ProcessStartInfo(Shell, ["-c", Watch, "watcher", mark])
                {
                    RedirectStandardInput = true,
                    RedirectStandardOutput = true,
                })!;

                // From now on no signal to the terminal's processes ends it.
                _watcher.StandardOutput.ReadLine();
            }

            _process.Start();
            _isStarted = true;
            TellWatcher([_process.Id]);
        }
    }

    /// <summary>Waits for its end, and for the end of all that got a signal with it.</summary>
    /// <returns>Its exit code.</returns>
    public async Task<int> ExitAsync()
    {
        await _process.WaitForExitAsync(CancellationToken.None);
        while (IsAnyLeft())
        {
            await Task.Delay(Pause);
        }

        return _process.ExitCode;
    }

    /// <summary>Ends it at once.</summary>
    public void Kill()
    {
        _process.Kill(entireProcessTree: true);
        ProcessTree.Kill(Signalled());
    }

    public void Dispose()
    {
        foreach (var signal in _signals)
        {
            signal.Dispose();
        }

        _watcher?.Kill();
        _watcher?.Dispose();
        _process.Dispose();
    }

    private bool IsAnyLeft()
    {
        lock (_lock)
        {
            // The id of a process that has ended may become another one's.
            Guard(ProcessTree.Running(_signalled));
            return !_signalled.IsEmpty;
        }
    }

    /// <summary>A signal may end the process by which the watcher would find the others.</summary>
    private void Guard(ImmutableArray<ProcessTree.Member> signalled)
    {
        _signalled = signalled;
        TellWatcher(signalled.Select(static member => member.Id));
    }

    /// <summary>The last line says whom it kills.</summary>
    private void TellWatcher(IEnumerable<int> processes)
    {
        if (_watcher is { HasExited: false })
        {
            _watcher.StandardInput.WriteLine(string.Join(' ', processes));
            _watcher.StandardInput.Flush();
        }
    }

    private ImmutableArray<ProcessTree.Member> Signalled()
    {
        lock (_lock)
        {
            return _signalled;
        }
    }

    private void PassOn(PosixSignalContext context, int signal)
    {
        context.Cancel = true;
        lock (_lock)
        {
            if (!_isStarted || _process.HasExited)
            {
                return;
            }

            if (OperatingSystem.IsWindows())
            {
                _process.Kill(entireProcessTree: true);
            }
            else
            {
                ProcessTree.Signal(_process.Id, signal, members => Guard([.. _signalled.Union(members)]));
            }
        }
    }
}
