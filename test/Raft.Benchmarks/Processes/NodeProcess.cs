using System.Diagnostics;
using System.Globalization;

namespace Raft.Benchmarks.Processes;

/// <summary>A server process, controlled through its standard input and output.</summary>
internal sealed class NodeProcess : IDisposable
{
    /// <summary>The default time to wait for a response.</summary>
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(15);

    private readonly Process _process;

    /// <summary>Starts a server process.</summary>
    /// <param name="command">The executable and its arguments.</param>
    public NodeProcess(string[] command) =>
        _process = Process.Start(
            new ProcessStartInfo(command[0], command[1..]) { RedirectStandardInput = true, RedirectStandardOutput = true })!;

    /// <summary>The CPU time that the process has used so far.</summary>
    public TimeSpan ProcessorTime
    {
        get
        {
            _process.Refresh();
            return _process.TotalProcessorTime;
        }
    }

    /// <summary>The process's working set, in bytes.</summary>
    public long WorkingSet
    {
        get
        {
            _process.Refresh();
            return _process.WorkingSet64;
        }
    }

    /// <summary>The highest working set since the start or <see cref="ResetPeakWorkingSet"/>, in bytes.</summary>
    public long PeakWorkingSet
    {
        get
        {
            _process.Refresh();
            return _process.PeakWorkingSet64;
        }
    }

    /// <summary>The resident memory that no file backs. Requires Linux.</summary>
    public long AnonymousBytes => File.ReadLines($"/proc/{_process.Id}/status")
        .Where(static line => line.StartsWith("RssAnon:", StringComparison.Ordinal))
        .Sum(static line => 1024 * long.Parse(line["RssAnon:".Length..^"kB".Length], CultureInfo.InvariantCulture));

    /// <summary>Sends a command line to the process and returns its response line.</summary>
    /// <exception cref="InvalidOperationException">The process has exited.</exception>
    /// <exception cref="TimeoutException">No response arrived in time. The process cannot be used afterwards.</exception>
    public async Task<string> AskAsync(string command, TimeSpan? timeout = null)
    {
        try
        {
            await _process.StandardInput.WriteLineAsync(command);
        }
        catch (IOException exception)
        {
            throw new InvalidOperationException("a server process has exited; see its error output", exception);
        }

        if (await _process.StandardOutput.ReadLineAsync().WaitAsync(timeout ?? DefaultTimeout) is { } response)
        {
            return response;
        }

        await _process.WaitForExitAsync();
        throw new InvalidOperationException($"a server process exited with code {_process.ExitCode}; see its error output");
    }

    /// <summary>Lowers the peak to the current working set. Requires Linux.</summary>
    public void ResetPeakWorkingSet() => File.WriteAllText($"/proc/{_process.Id}/clear_refs", "5");

    /// <summary>Discards the output of a process that takes no commands, which would block once its pipe is full.</summary>
    public void DiscardOutput() => _process.BeginOutputReadLine();

    public async Task<NodeStatus> StatusAsync() => NodeStatus.Decode(await AskAsync("status"));

    /// <summary>Shuts the process down gracefully.</summary>
    public async Task QuitAsync()
    {
        await _process.StandardInput.WriteLineAsync("quit");
        await _process.WaitForExitAsync();
    }

    /// <summary>Kills the process with SIGKILL.</summary>
    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    /// <summary>Sends SIGTERM, and waits for the exit.</summary>
    public void Terminate()
    {
        using var signal = Process.Start("kill", $"{_process.Id}");
        _process.WaitForExit();
    }

    /// <summary>Sends SIGSTOP. The process goes silent but its connections stay open, as if its machine had failed.</summary>
    public void Freeze()
    {
        using var signal = Process.Start("kill", $"-STOP {_process.Id}");
        signal.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }
}

/// <summary>A server's status.</summary>
internal sealed record NodeStatus(
    string Role, long Term, long CommitIndex, long LastApplied, long SnapshotIndex, long SnapshotBytes)
{
    public string Encode() =>
        string.Create(CultureInfo.InvariantCulture, $"{Role} {Term} {CommitIndex} {LastApplied} {SnapshotIndex} {SnapshotBytes}");

    public static NodeStatus Decode(string text)
    {
        var parts = text.Split(' ');
        long At(int index) => long.Parse(parts[index], CultureInfo.InvariantCulture);
        return new NodeStatus(parts[0], At(1), At(2), At(3), At(4), At(5));
    }
}
