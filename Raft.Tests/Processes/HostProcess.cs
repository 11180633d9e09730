using System.Diagnostics;
using System.Text;

namespace Raft.Tests.Processes;

/// <summary>The options for starting a host. A restarted host keeps its addresses and data.</summary>
internal sealed record HostOptions
{
    public required string Id { get; init; }

    /// <summary>The host's working directory, which holds its configuration and, by default, its data.</summary>
    public required string Directory { get; init; }

    /// <summary>HOCON that overrides the defaults.</summary>
    public required string Configuration { get; init; }

    public required Uri Http { get; init; }

    /// <summary>Additional configuration files, which <see cref="Configuration"/> overrides.</summary>
    public ImmutableArray<string> Files { get; init; } = [];

    public ImmutableDictionary<string, string> Environment { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>Whether the process gets <c>Raft__AutoInit</c>, so that a new group serves without <c>init</c>.</summary>
    public bool AutoInit { get; init; } = true;

    /// <summary>The assembly to run.</summary>
    public string Assembly { get; init; } = "Raft.Host.dll";

    /// <summary>The command to run: one server (<c>node</c>) or a whole group (<c>dev</c>).</summary>
    public string Command { get; init; } = "node";

    /// <summary>A wrapper program and its arguments, such as nsenter, that execs the host.</summary>
    public ImmutableArray<string> Wrapper { get; init; } = [];

    /// <summary>An optional callback for each line of the host's standard output.</summary>
    public Action<string>? OnLine { get; init; }

    /// <summary>
    /// The network namespace from which clients connect to the host, or <see langword="null"/> for the test's own.
    /// </summary>
    public NetworkNamespace? Namespace { get; init; }

    /// <summary>
    /// The directory of the current build of Raft.Host: the tests' output directory, or <c>RAFT_TEST_HOST</c> if it is set,
    /// for example to test the build in the container image (<c>.ci/image</c>).
    /// </summary>
    public static string CurrentBuild { get; } =
        System.Environment.GetEnvironmentVariable("RAFT_TEST_HOST") is { Length: > 0 } directory
            ? directory
            : AppContext.BaseDirectory;

    /// <summary>The directory that contains the host's assemblies.</summary>
    public string ProgramDirectory { get; init; } = CurrentBuild;

    public string DataDirectory => Path.Combine(Directory, "data");
}

/// <summary>Runs Raft.Host in a separate process.</summary>
internal sealed class HostProcess : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _error = new();
    private Process? _process;

    public HostProcess(HostOptions options)
    {
        Options = options;
        Client = NewClient(TimeSpan.FromSeconds(15));
    }

    public HostOptions Options { get; private set; }

    public string Id => Options.Id;

    public HostClient Client { get; }

    public int ProcessId => Running.Id;

    public bool HasExited => Running.HasExited;

    /// <summary>Whether the process was started and has not exited.</summary>
    public bool IsRunning => _process is { HasExited: false };

    /// <summary>The host's standard output, across all restarts.</summary>
    public string Output => Read(_output);

    /// <summary>The host's standard error, across all restarts.</summary>
    public string Error => Read(_error);

    private Process Running => _process ?? throw new InvalidOperationException($"{Id} was not started");

    /// <summary>Creates a client with the given timeout. The host's own request timeout is 10 s.</summary>
    public HostClient NewClient(TimeSpan timeout) => new(Id, Options.Http, Options.Namespace, timeout);

    /// <summary>Replaces the configuration, starting with the next restart.</summary>
    public void Reconfigure(string configuration) => Options = Options with { Configuration = configuration };

    /// <summary>Replaces the environment variables, starting with the next restart.</summary>
    public void SetEnvironment(ImmutableDictionary<string, string> environment) =>
        Options = Options with { Environment = environment };

    /// <summary>Replaces the command, starting with the next restart.</summary>
    public void RunAs(string command) => Options = Options with { Command = command };

    /// <summary>Replaces any of the options but the ID and the HTTP address, starting with the next restart.</summary>
    public void Change(Func<HostOptions, HostOptions> change) => Options = change(Options);

    public void Start()
    {
        Directory.CreateDirectory(Options.Directory);
        var file = Path.Combine(Options.Directory, "node.conf");
        File.WriteAllText(file, Options.Configuration);

        // Most tests define no users. The first file has the lowest priority, so that a test can set another mode.
        var withoutUsers = Path.Combine(Options.Directory, "without-users.conf");
        File.WriteAllText(withoutUsers, "host.insecure = http");
        var files = Options is { Assembly: "Raft.Host.dll", Command: "node" } ? [withoutUsers, .. Options.Files] : Options.Files;
        string[] command =
        [
            .. Options.Wrapper,
            "dotnet", Path.Combine(PrecompiledProgram.DirectoryOf(Options), Options.Assembly), Options.Command,
            .. files.Append(file).SelectMany(static name => new[] { "--config", name }),
        ];
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            WorkingDirectory = Options.Directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // Remove the tests' own variables, which the host would report as unknown settings.
        foreach (var name in start.Environment.Keys.Where(static name => name.StartsWith("RAFT_TEST_", StringComparison.Ordinal)))
        {
            start.Environment.Remove(name);
        }

        if (Options.AutoInit)
        {
            start.Environment["Raft__AutoInit"] = "true";
        }

        foreach (var (name, value) in Options.Environment)
        {
            start.Environment[name] = value;
        }

        // Delay tiered recompilation: the container image's code is precompiled, and recompiling it would take half the CPU
        // time of a short-lived process.
        if (Options.ProgramDirectory == HostOptions.CurrentBuild && HostOptions.CurrentBuild != AppContext.BaseDirectory)
        {
            start.Environment["DOTNET_TC_CallCountingDelayMs"] = $"{30_000:X}";
        }

        // There is a process per server on a machine with few cores, so disable thread pool spinning and the server GC.
        start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
        start.Environment["DOTNET_gcServer"] = "0";
        start.Environment["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1";
        _process?.Dispose();
        var process = Spawner.Start(start);
        process.OutputDataReceived += (_, line) =>
        {
            Append(_output, line.Data);
            if (line.Data is { } text)
            {
                Options.OnLine?.Invoke(text);
            }
        };
        process.ErrorDataReceived += (_, line) => Append(_error, line.Data);
        Append(_output, $"-- pid {process.Id} --");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        _process = process;
    }

    /// <summary>
    /// Runs a Raft.Host command to completion in this host's directory, and returns its exit code and combined output.
    /// </summary>
    public (int ExitCode, string Text) Run(params string[] arguments)
    {
        using var process = StartCommand(arguments);
        var error = process.StandardError.ReadToEndAsync();
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, output + error.Result);
    }

    private Process StartCommand(string[] arguments) => Spawner.Start(
        new ProcessStartInfo("dotnet", [Path.Combine(HostOptions.CurrentBuild, "Raft.Host.dll"), .. arguments])
        {
            WorkingDirectory = Options.Directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        });

    /// <summary>Kills the process (kill -9), and waits for it to exit.</summary>
    public void Kill()
    {
        if (_process is { HasExited: false })
        {
            _process.Kill();
        }

        _process?.WaitForExit();
    }

    public void Send(Signal signal) => Spawner.Send(ProcessId, signal);

    /// <summary>Waits for the process to exit, and returns its exit code.</summary>
    public async Task<int> ExitAsync()
    {
        using var limit = new CancellationTokenSource(Timeout);
        await Running.WaitForExitAsync(limit.Token);
        return Running.ExitCode;
    }

    /// <summary>Sends SIGTERM, waits for the process to exit, and returns its exit code.</summary>
    public Task<int> TerminateAsync()
    {
        Send(Signal.Terminate);
        return ExitAsync();
    }

    public void Dispose()
    {
        Kill();
        _process?.Dispose();
        Client.Dispose();
    }

    private string Read(StringBuilder text)
    {
        lock (_lock)
        {
            return text.ToString();
        }
    }

    private void Append(StringBuilder text, string? line)
    {
        if (line is not null)
        {
            lock (_lock)
            {
                text.AppendLine(line);
            }
        }
    }
}
