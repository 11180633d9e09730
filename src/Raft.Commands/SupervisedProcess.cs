using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Raft.Commands;

/// <summary>
/// A child process that cannot outlive this process, together with its descendants. Termination signals are forwarded to it.
/// On Unix, a watchdog shell sees end-of-file on its standard input if this process is killed, and then kills the child.
/// </summary>
/// <remarks>
/// On Linux, this process adopts each descendant whose parent exits, and so knows when the last one has. It takes each
/// further child for such an orphan, so it must start no others.
/// </remarks>
internal sealed class SupervisedProcess : IDisposable
{
    private const string Shell = "/bin/sh";
    private const string SetSid = "/usr/bin/setsid";
    private const int SigKill = 9;
    private const int SigTerm = 15;

    private const string MarkerVariable = "RAFT_LOCK_WRAPPER";

    /// <summary>
    /// The watchdog's shell script. It suspends each process before listing its children, so that no new ones can be started.
    /// It finds those whose ids it has not received yet by a marker in their environment.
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
    private static readonly TimeSpan ReapInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Process _process;
    private readonly ImmutableArray<PosixSignalRegistration> _signals;

    // A script may have started these before it replaced itself with this program.
    private readonly List<int> _inherited = ProcessTree.FindChildren();

    private Process? _watchdog;
    private bool _isStarted;
    private bool _isKilled;
    private bool _isSignalled;
    private List<int> _orphans = [];

    public SupervisedProcess(ProcessStartInfo start)
    {
        _process = new Process { StartInfo = start };
        _signals =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGINT, OnInterrupt),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal => ForwardSignal(signal, 1)),
            PosixSignalRegistration.Create(PosixSignal.SIGQUIT, signal => ForwardSignal(signal, 3)),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => ForwardSignal(signal, SigTerm)),
        ];
    }

    /// <summary>The roots of the supervised processes that are still running.</summary>
    private List<int> Roots => _process.HasExited ? _orphans : [_process.Id, .. _orphans];

    /// <summary>Starts the watchdog and the child process.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">The process cannot be started.</exception>
    public void Start()
    {
        lock (_lock)
        {
            ProcessTree.AdoptOrphans();
            if (File.Exists(Shell))
            {
                // In a session of its own, the watchdog survives a SIGKILL to this process's group.
                var marker = _process.StartInfo.Environment[MarkerVariable] = Guid.NewGuid().ToString("N");
                string[] command = [.. File.Exists(SetSid) ? [SetSid] : Array.Empty<string>(), Shell, "-c", WatchdogScript];
                _watchdog = Process.Start(new ProcessStartInfo(command[0], [.. command[1..], "watcher", marker])
                {
                    RedirectStandardInput = true,
                    RedirectStandardOutput = true,
                })!;

                // Wait until the watchdog ignores signals sent to the terminal's process group.
                _watchdog.StandardOutput.ReadLine();
            }

            _process.Start();
            _isStarted = true;
            UpdateWatchdog();
        }
    }

    /// <summary>Waits until the child and its descendants have exited.</summary>
    /// <param name="onOutlived">Called with the ids of the descendants that outlive a child that has ended by itself.</param>
    /// <returns>The child's exit code.</returns>
    public async Task<int> WaitForExitAsync(Action<IEnumerable<int>> onOutlived)
    {
        var exit = _process.WaitForExitAsync(CancellationToken.None);
        while (await Task.WhenAny(exit, Task.Delay(ReapInterval)) != exit)
        {
            CollectOrphans();
        }

        var isReported = false;
        while (CollectOrphans())
        {
            if (!isReported && !Volatile.Read(ref _isSignalled) && _orphans is [_, ..] running)
            {
                isReported = true;
                onOutlived(running);
            }

            await Task.Delay(PollInterval);
        }

        return _process.ExitCode;
    }

    /// <summary>Kills the child and its descendants immediately.</summary>
    public void Kill()
    {
        lock (_lock)
        {
            _isKilled = _isSignalled = true;
            _process.Kill(entireProcessTree: true);
            CollectOrphans();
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

    /// <summary>
    /// Reaps the orphans that have exited, and returns whether there were any, running or not. One that has just exited may have
    /// left a child that the search missed, so only a search without any shows that all have ended.
    /// </summary>
    private bool CollectOrphans()
    {
        lock (_lock)
        {
            // .NET reaps the two processes that it has started.
            var found = ProcessTree.FindChildren().Except(_inherited).ToList();
            found.RemoveAll(id => id == _process.Id && !_process.HasExited);
            found.RemoveAll(id => id == _watchdog?.Id && !_watchdog.HasExited);
            _orphans = found.FindAll(static id => !ProcessTree.TryReap(id));
            UpdateWatchdog();
            if (_isKilled)
            {
                ProcessTree.Signal(_orphans, SigKill);
            }

            return found.Count > 0;
        }
    }

    /// <summary>Sends process ids to the watchdog, which kills those in the last line that it received.</summary>
    private void UpdateWatchdog()
    {
        if (_watchdog is { HasExited: false })
        {
            _watchdog.StandardInput.WriteLine(string.Join(' ', Roots));
            _watchdog.StandardInput.Flush();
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
                ForwardSignal(context, SigTerm);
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

            _isSignalled = true;
            if (OperatingSystem.IsWindows())
            {
                _process.Kill(entireProcessTree: true);
            }
            else
            {
                CollectOrphans();
                ProcessTree.Signal(Roots, signal);
            }
        }
    }
}
