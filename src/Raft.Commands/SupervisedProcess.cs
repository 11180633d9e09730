using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Raft.Commands;

/// <summary>
/// A child process that cannot outlive this process, together with its descendants. Termination signals are forwarded to it.
/// On Unix, a watchdog shell sees end-of-file on its standard input if this process is killed, and then kills the child. On
/// Linux, a descendant whose parent has exited is found by a marker in the environment that it has inherited.
/// </summary>
internal sealed class SupervisedProcess : IDisposable
{
    private const string Shell = "/bin/sh";

    private const string MarkerVariable = "RAFT_LOCK_WRAPPER";

    /// <summary>
    /// The watchdog's shell script. It suspends each process before listing its children, so that no new ones can be started.
    /// </summary>
    private const string WatchdogScript = """
        trap '' HUP INT QUIT TERM
        end() {
            kill -STOP "$1"
            for child in $(cat /proc/"$1"/task/*/children || pgrep -P "$1"); do end "$child"; done
            kill -KILL "$1"
        }
        echo ready
        guarded=
        while read -r line; do guarded=$line; done
        for process in $guarded; do end "$process" 2>/dev/null; done
        for process in $(grep -ls "$1" /proc/[0-9]*/environ | cut -d/ -f3); do end "$process" 2>/dev/null; done
        """;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly string _marker = Guid.NewGuid().ToString("N");
    private readonly Process _process;
    private readonly ImmutableArray<PosixSignalRegistration> _signals;

    private Process? _watchdog;
    private bool _isStarted;
    private bool _isKilled;

    // The descendants that have received a signal, or have outlived the child.
    private ImmutableArray<ProcessTree.Member> _tracked = [];

    public SupervisedProcess(ProcessStartInfo start)
    {
        _process = new Process { StartInfo = start };
        _signals =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGINT, OnInterrupt),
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
            _process.StartInfo.Environment[MarkerVariable] = _marker;
            if (File.Exists(Shell))
            {
                _watchdog = Process.Start(new ProcessStartInfo(Shell, ["-c", WatchdogScript, "watcher", _marker])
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

    /// <summary>Waits until the child and its descendants have exited.</summary>
    /// <param name="onOutlived">Called with the ids of the descendants that outlive a child that has ended by itself.</param>
    /// <returns>The child's exit code.</returns>
    public async Task<int> WaitForExitAsync(Action<IEnumerable<int>> onOutlived)
    {
        await _process.WaitForExitAsync(CancellationToken.None);
        if (!WasSignalled() && FindRemaining() is [_, ..] remaining)
        {
            onOutlived(remaining.Select(static member => member.Id));
        }

        while (FindRemaining() is [_, ..])
        {
            await Task.Delay(PollInterval);
        }

        return _process.ExitCode;
    }

    /// <summary>Kills the child and its descendants immediately.</summary>
    public void Kill()
    {
        lock (_lock)
        {
            _isKilled = true;
            _process.Kill(entireProcessTree: true);
            ProcessTree.Kill([.. _tracked, .. ProcessTree.FindMarked(_marker)]);
        }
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

    private ImmutableArray<ProcessTree.Member> FindRemaining()
    {
        lock (_lock)
        {
            // Drop processes that have exited, because their ids may be reused.
            Track(ProcessTree.Running(_tracked) is { IsEmpty: false } running ? running : ProcessTree.FindMarked(_marker));
            if (_isKilled)
            {
                // These were started while their parents were being killed.
                ProcessTree.Kill(_tracked);
            }

            return _tracked;
        }
    }

    /// <summary>
    /// Records processes and sends them to the watchdog. A signal may end the parent through which the watchdog would otherwise
    /// find them.
    /// </summary>
    private void Track(ImmutableArray<ProcessTree.Member> members)
    {
        _tracked = members;
        UpdateWatchdog(members.Select(static member => member.Id));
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

    private bool WasSignalled()
    {
        lock (_lock)
        {
            return _isKilled || !_tracked.IsEmpty;
        }
    }

    /// <summary>The terminal delivers Ctrl-C to the child, but a shell's background processes ignore it.</summary>
    private void OnInterrupt(PosixSignalContext context)
    {
        context.Cancel = true;
        lock (_lock)
        {
            if (_isStarted && _process.HasExited)
            {
                ForwardSignal(context, 15);
            }
        }
    }

    private void ForwardSignal(PosixSignalContext context, int signal)
    {
        context.Cancel = true;
        lock (_lock)
        {
            if (!_isStarted)
            {
                return;
            }

            if (OperatingSystem.IsWindows())
            {
                _process.Kill(entireProcessTree: true);
            }
            else
            {
                var roots = ProcessTree.FindMarked(_marker).Select(static member => member.Id);
                ProcessTree.Signal(
                    _process.HasExited ? [.. roots] : [_process.Id, .. roots], signal,
                    members => Track([.. _tracked.Union(members)]));
            }
        }
    }
}
