using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Raft.Commands;

/// <summary>
/// A child process that cannot outlive this process, together with its descendants. Termination signals are forwarded to it.
/// On Unix, a watchdog shell sees end-of-file on its standard input if this process is killed, and then kills the child.
/// </summary>
internal sealed class SupervisedProcess : IDisposable
{
    private const string Shell = "/bin/sh";

    private const string MarkerVariable = "RAFT_LOCK_WRAPPER";

    /// <summary>
    /// The watchdog's shell script. It suspends each process before listing its children, so that no new ones can be started.
    /// If this process is killed before it has sent the child's id, the script finds the child by a marker in its
    /// environment.
    /// </summary>
    private const string WatchdogScript = """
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

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly Process _process;
    private readonly ImmutableArray<PosixSignalRegistration> _signals;

    private Process? _watchdog;
    private bool _isStarted;
    private ImmutableArray<ProcessTree.Member> _signalled = [];

    public SupervisedProcess(ProcessStartInfo start)
    {
        _process = new Process { StartInfo = start };
        _signals =
        [
            // The terminal already delivers Ctrl-C to the child.
            PosixSignalRegistration.Create(PosixSignal.SIGINT, static signal => signal.Cancel = true),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal => ForwardSignal(signal, 1)),
            PosixSignalRegistration.Create(PosixSignal.SIGQUIT, signal => ForwardSignal(signal, 3)),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => ForwardSignal(signal, 15)),
        ];
    }

    /// <summary>Starts the watchdog and the child process.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">The process cannot be started.</exception>
    public void Start()
    {
        lock (_lock)
        {
            if (File.Exists(Shell))
            {
                var marker = _process.StartInfo.Environment[MarkerVariable] = Guid.NewGuid().ToString("N");
                _watchdog = Process.Start(new ProcessStartInfo(Shell, ["-c", WatchdogScript, "watcher", marker])
                {
                    RedirectStandardInput = true,
                    RedirectStandardOutput = true,
                })!;

                // Wait until the watchdog ignores signals sent to the terminal's process group.
                _watchdog.StandardOutput.ReadLine();
            }

            _process.Start();
            _isStarted = true;
            UpdateWatchdog([_process.Id]);
        }
    }

    /// <summary>Waits until the child, and every descendant that received a forwarded signal, has exited.</summary>
    /// <returns>The child's exit code.</returns>
    public async Task<int> WaitForExitAsync()
    {
        await _process.WaitForExitAsync(CancellationToken.None);
        while (IsAnyStillRunning())
        {
            await Task.Delay(PollInterval);
        }

        return _process.ExitCode;
    }

    /// <summary>Kills the child and its descendants immediately.</summary>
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

        _watchdog?.Kill();
        _watchdog?.Dispose();
        _process.Dispose();
    }

    private bool IsAnyStillRunning()
    {
        lock (_lock)
        {
            // Drop processes that have exited, because their ids may be reused.
            Track(ProcessTree.Running(_signalled));
            return !_signalled.IsEmpty;
        }
    }

    /// <summary>
    /// Records the signalled processes and sends them to the watchdog. The signal may end the parent through which the
    /// watchdog would otherwise find them.
    /// </summary>
    private void Track(ImmutableArray<ProcessTree.Member> signalled)
    {
        _signalled = signalled;
        UpdateWatchdog(signalled.Select(static member => member.Id));
    }

    /// <summary>Sends process ids to the watchdog, which kills those in the last line that it received.</summary>
    private void UpdateWatchdog(IEnumerable<int> processes)
    {
        if (_watchdog is { HasExited: false })
        {
            _watchdog.StandardInput.WriteLine(string.Join(' ', processes));
            _watchdog.StandardInput.Flush();
        }
    }

    private ImmutableArray<ProcessTree.Member> Signalled()
    {
        lock (_lock)
        {
            return _signalled;
        }
    }

    private void ForwardSignal(PosixSignalContext context, int signal)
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
                ProcessTree.Signal(_process.Id, signal, members => Track([.. _signalled.Union(members)]));
            }
        }
    }
}
