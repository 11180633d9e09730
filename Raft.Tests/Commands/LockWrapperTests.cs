using System.Diagnostics;
using System.Text.Json;
using Raft.Locks;
using Raft.Tests.Documentation;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Commands;

/// <summary>
/// Tests that the child processes of <c>lock … -- COMMAND</c> exit when the lock wrapper is signalled or killed.
/// </summary>
public sealed class LockWrapperTests : IAsyncLifetime
{
    // The outer shell exits on the signal, while this worker keeps running until the test releases it. The worker starts no
    // process when the signal arrives, because a shell that has just forked may run its trap twice.
    private const string Worker = "trap 'kill \\$!; echo cleans; read line; exit' TERM HUP QUIT; sleep 600 & echo works; wait";

    private const string Tool = "src/Raft.Tool/bin/Release/net10.0/raftctl.dll";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private long _logTime;
    private HttpApiFixture _host = null!;

    public async Task InitializeAsync() => _host = await HttpApiFixture.StartAsync(
        HttpApiFixture.UnreplicatedHandler(),
        static settings => settings with { RequestTimeout = TimeSpan.FromMinutes(1) },
        others: system =>
        [
            new ServedGroup(
                "locks",
                system.ActorOf(Props.Create(() => new FakeRaft(
                    HttpApiFixture.UnreplicatedHandler(new Coordinator(), () => Volatile.Read(ref _logTime))))),
                Feed: null),
        ]);

    public async Task DisposeAsync() => await _host.DisposeAsync();

    [LinuxTheory(SkipReason.ProcessTree)]
    [Trait("Category", LongTest.Category)]
    [InlineData("Raft.Host/bin/Release/net10.0/Raft.Host.dll", Signal.Terminate)]
    [InlineData("Raft.Host/bin/Release/net10.0/Raft.Host.dll", Signal.Hangup)]
    [InlineData("Raft.Host/bin/Release/net10.0/Raft.Host.dll", Signal.Quit)]
    [InlineData(Tool, Signal.Terminate)]
    internal async Task Lock_is_held_after_a_signal_until_all_child_processes_have_exited(string program, Signal signal)
    {
        using var wrapper = Start(program, $"sh -c \"{Worker}\"; true");
        Assert.Equal("works", await ReadLineAsync(wrapper));

        Spawner.Send(wrapper.Id, signal);
        Assert.Equal("cleans", await ReadLineAsync(wrapper));

        // By default, System.CommandLine would terminate raftctl after two seconds.
        await Task.Delay(TimeSpan.FromSeconds(2.5));
        Assert.Equal((false, 1), (wrapper.HasExited, await HoldersAsync()));
        await wrapper.StandardInput.WriteLineAsync();
        await wrapper.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(0, await HoldersAsync());
    }

    [LinuxTheory(SkipReason.ProcessTree)]
    [InlineData("Raft.Host/bin/Release/net10.0/Raft.Host.dll")]
    [InlineData(Tool)]
    public async Task Killing_the_wrapper_kills_the_command(string program)
    {
        using var wrapper = Start(program, "sh -c 'echo works; sleep 600'; true");
        Assert.Equal("works", await ReadLineAsync(wrapper));

        wrapper.Kill();

        // A surviving child process would keep standard output open.
        Assert.Null(await ReadLineAsync(wrapper));
        Assert.Equal(1, await HoldersAsync());
    }

    [LinuxFact(SkipReason.ProcessTree)]
    public async Task Killing_the_wrapper_during_command_startup_kills_the_command()
    {
        using var wrapper = Start("Raft.Host/bin/Release/net10.0/Raft.Host.dll", "echo works; kill -KILL $PPID; sleep 60");
        Assert.Equal("works", await ReadLineAsync(wrapper));
        Assert.Null(await ReadLineAsync(wrapper));
    }

    /// <summary>
    /// Sends SIGTERM and then SIGKILL to the lock wrapper, as systemd and Docker do. By the second signal, the parent of the
    /// remaining processes has already exited.
    /// </summary>
    [LinuxFact(SkipReason.ProcessTree)]
    public async Task Killing_the_wrapper_during_command_cleanup_kills_the_command()
    {
        var slow = Worker.Replace("read line", "sleep 60", StringComparison.Ordinal);
        using var wrapper = Start("Raft.Host/bin/Release/net10.0/Raft.Host.dll", $"sh -c \"{slow}\"; true");
        Assert.Equal("works", await ReadLineAsync(wrapper));
        Spawner.Send(wrapper.Id, Signal.Terminate);
        Assert.Equal("cleans", await ReadLineAsync(wrapper));

        wrapper.Kill();

        Assert.Null(await ReadLineAsync(wrapper));
    }

    [UnixFact(SkipReason.Shell)]
    public async Task Command_gets_the_token_and_its_exit_releases_the_lock()
    {
        using var wrapper = Start(Tool, "exit $RAFT_LOCK_TOKEN");

        Assert.Empty(await wrapper.StandardError.ReadToEndAsync().WaitAsync(Timeout));
        await wrapper.WaitForExitAsync().WaitAsync(Timeout);
        using var next = await _host.Client.PostAsync("/locks/l?owner=a", null);
        using var granted = JsonDocument.Parse(await next.Content.ReadAsStringAsync());
        Assert.InRange(wrapper.ExitCode, 1, granted.RootElement.GetProperty("token").GetInt64() - 1);
    }

    [UnixFact(SkipReason.Shell)]
    [Trait("Category", LongTest.Category)]
    public async Task Command_is_killed_when_the_lock_expires()
    {
        using var wrapper = Start(Tool, "echo works; exec sleep 600", "--ttl", "6");
        Assert.Equal("works", await ReadLineAsync(wrapper));

        Volatile.Write(ref _logTime, 60_000);

        Assert.Equal(
            "sh was killed: this owner's hold has expired, and another owner may have the lock\n",
            await wrapper.StandardError.ReadToEndAsync().WaitAsync(Timeout));
        await wrapper.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(1, wrapper.ExitCode);
    }

    [LinuxFact(SkipReason.ProcessTree)]
    public async Task Lock_is_held_while_each_background_process_starts_the_next_and_exits()
    {
        using var directory = new TemporaryDirectory();
        using var wrapper = Start(
            Tool, $"next() {{ if [ $1 = 0 ]; then touch '{directory["done"]}'; else next $(($1 - 1)) & fi; }}; next 500");

        await wrapper.WaitForExitAsync().WaitAsync(Timeout);

        Assert.True(File.Exists(directory["done"]));
    }

    [LinuxFact(SkipReason.ProcessTree)]
    public async Task Lock_is_held_until_a_background_process_has_exited()
    {
        using var wrapper = await StartOrphanAsync();

        Assert.Equal(1, await HoldersAsync());
        await wrapper.StandardInput.WriteLineAsync();
        await wrapper.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal((7, 0), (wrapper.ExitCode, await HoldersAsync()));
    }

    [LinuxTheory(SkipReason.ProcessTree)]
    [InlineData(Signal.Terminate)]
    [InlineData(Signal.Kill)]
    internal async Task Signal_to_the_wrapper_ends_a_background_process(Signal signal)
    {
        using var wrapper = await StartOrphanAsync();

        Spawner.Send(wrapper.Id, signal);

        Assert.Null(await ReadLineAsync(wrapper));
    }

    [LinuxFact(SkipReason.ProcessTree)]
    public async Task Background_process_is_killed_when_the_lock_is_lost()
    {
        using var wrapper = await StartOrphanAsync("--ttl", "6");

        Volatile.Write(ref _logTime, 60_000);

        Assert.Null(await ReadLineAsync(wrapper));
        await wrapper.WaitForExitAsync().WaitAsync(Timeout);
        Assert.Equal(1, wrapper.ExitCode);
    }

    /// <summary>
    /// A disconnected waiter might retry through another server, so it keeps its position in the lock's queue for the usual
    /// grace period.
    /// </summary>
    [UnixFact(SkipReason.Shell)]
    public async Task Wrapper_killed_while_waiting_leaves_the_queue_after_ten_seconds()
    {
        using var held = await _host.Client.PostAsync("/locks/l?owner=a&ttl-ms=60000", null);
        using var wrapper = Start("Raft.Host/bin/Release/net10.0/Raft.Host.dll", "true", "--wait", "600");
        while (await CountAsync("waiting") == 0)
        {
            Assert.False(wrapper.HasExited);
        }

        wrapper.Kill();
        await wrapper.WaitForExitAsync().WaitAsync(Timeout);

        // Applying any command expires overdue waiters. A counter command does so without touching the lock.
        Volatile.Write(ref _logTime, 9_999);
        using var before = await _host.Client.PostAsync("/counters/c", null);
        Assert.Equal(1, await CountAsync("waiting"));
        Volatile.Write(ref _logTime, 10_000);
        using var after = await _host.Client.PostAsync("/counters/c", null);
        Assert.Equal((1, 0), (await CountAsync("holders"), await CountAsync("waiting")));
    }

    private static async Task<string?> ReadLineAsync(Process process) =>
        await process.StandardOutput.ReadLineAsync().WaitAsync(Timeout);

    /// <summary>Runs a command that exits with 7, and leaves a process behind that waits for a line of input.</summary>
    private async Task<Process> StartOrphanAsync(params string[] options)
    {
        var wrapper = Start(Tool, "exec 3<&0; env -i head -n 1 <&3 & exit 7", options);
        Assert.Contains(
            "holds the lock until", await wrapper.StandardError.ReadLineAsync().WaitAsync(Timeout), StringComparison.Ordinal);
        return wrapper;
    }

    // Under nohup or in a shell's background job, a child inherits that SIGHUP or SIGQUIT is ignored, unless env resets that.
    private Process Start(string program, string command, params string[] options) => Process.Start(new ProcessStartInfo(
        "env",
        [
            .. OperatingSystem.IsLinux() ? ["--default-signal=HUP,QUIT"] : Array.Empty<string>(),
            "dotnet", Path.Combine(RepositoryFiles.Root, program),
            "lock", "run", "l", "--url", _host.Client.BaseAddress!.ToString(), .. options, "--", "sh", "-c", command,
        ])
    {
        RedirectStandardInput = true,
        RedirectStandardOutput = true,
        RedirectStandardError = true,
    })!;

    private Task<int> HoldersAsync() => CountAsync("holders");

    private async Task<int> CountAsync(string property)
    {
        using var response = JsonDocument.Parse(await _host.Client.GetStringAsync("/locks/l"));
        return response.RootElement.GetProperty(property).GetArrayLength();
    }
}
