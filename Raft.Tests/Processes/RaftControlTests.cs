using System.Diagnostics;
using System.IO.Compression;
using Raft.Commands;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests <c>raftctl</c> as users get it: packed, installed as a .NET tool, and run against three hosts.</summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class RaftControlTests(ITestOutputHelper output) : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private string _urls = string.Empty;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Prepare_stop_fails_when_no_quorum_returns()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != leader).ToList();
        others.ForEach(static host => host.Kill());

        var (code, printed, error) = await HostCommands.RunAsync("member", "prepare-stop", "--url", $"{leader.Options.Http}");

        Assert.Equal(1, code);
        Assert.Contains("no quorum has returned", error);
        Assert.DoesNotContain("may be stopped", printed);
    }

    [Fact]
    public async Task Prepare_stop_never_releases_a_server_whose_key_file_is_lost()
    {
        var key = new string('a', 64);
        await File.WriteAllTextAsync(_directory["keys"], key);
        using var group = new HostGroup(output, options => options with
        {
            Environment = options.Environment.Add("Raft__Backup__EncryptionKeyFile", _directory["keys"]),
        });
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var follower = group.Hosts.First(host => host != leader);
        string[] stop = ["member", "prepare-stop", "--url", $"{follower.Options.Http}"];
        string[] stopForGood = [.. stop, "--for-good"];

        File.Delete(_directory["keys"]);
        foreach (var arguments in new[] { stop, stopForGood })
        {
            var (code, printed, error) = await HostCommands.RunAsync(arguments);
            Assert.Equal(ExitCode.Failure, code);
            Assert.Contains("last copy of its encryption key", error);
            Assert.DoesNotContain("may be stopped", printed);
        }

        // Kubernetes stops a pod although its hook has failed, so the group must not count on that server any more.
        var members = await HostCommands.RunAsync("member", "list", "--url", $"{leader.Options.Http}");
        Assert.Contains($"\"{leader.Id}\"", members.Output);
        Assert.DoesNotContain($"\"{follower.Id}\"", members.Output);

        await File.WriteAllTextAsync(_directory["keys"], key);
        Assert.Contains($"{follower.Id} may be stopped", (await HostCommands.RunAsync(stopForGood)).Output);
    }

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Every_command_works_even_when_a_server_is_down()
    {
        await InstallAsync();
        using var group = new HostGroup(output, static options => options with
        {
            Configuration = options.Configuration + """
                raft.groups {
                  kv {}
                  locks {}
                }
                host.lock-groups = [locks]

                """,
        });
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != leader).ToArray();

        // The first server in the list is killed halfway through the test.
        _urls = string.Join(' ', others.Append(leader).Select(static host => host.Options.Http));
        await AssertSucceedsAsync("is the leader in term", "status", "--group", "kv");
        await AssertSucceedsAsync("\"outcome\": \"done\"", "kv", "put", "a/b", "hello");
        Assert.Equal("hello", await AssertSucceedsAsync("hello", "kv", "get", "a/b"));
        await AssertSucceedsAsync("a/b = hello", "kv", "list", "a");
        await Task.WhenAll(Enumerable.Range(100, 150).Select(number => leader.Client.PutAsync($"page-{number}", "x")));
        await AssertSucceedsAsync("page-249", "kv", "list", "page", "--json");
        await AssertSucceedsAsync("page-249", "kv", "export");
        await WatchAsync();
        await AssertFailsAsync(1, "\"outcome\": \"notDone\"", "kv", "put", "a/b", "again", "--expect", "other");
        await AssertSucceedsAsync("\"leader\"", "member", "transfer", others[1].Id, "--group", "kv");
        await AssertSucceedsAsync("\"index\"", "replica", "snapshot", "--json");

        others[0].Kill();
        await group.LeaderAsync(others[1], leader);
        var (degraded, verdict, _) = await HostCommands.RunAsync("status", "--url", $"{leader.Options.Http}");
        Assert.Equal(ExitCode.Degraded, degraded);
        Assert.Matches($"^degraded: no more servers may fail.* {others[0].Id} is unreachable", verdict);

        await AssertSucceedsAsync("\"servers\"", "member", "list");
        await AssertSucceedsAsync("locks: done", "member", "demote", others[0].Id);
        await AssertSucceedsAsync("nonvoter", "member", "list", "--group", "locks");
        await AssertSucceedsAsync("locks: done", "member", "remove", others[0].Id);
        await AssertFailsAsync(1, "n9", "member", "promote", "n9", "--group", "kv");
        await AssertSucceedsAsync("kv: ", "backup", "create", _directory["state"]);
        await AssertSucceedsAsync("valid", "backup", "verify", _directory["state"]);
        await AssertFailsAsync(1, "add --yes", "backup", "restore", _directory["state"]);
        await AssertSucceedsAsync("restored", "backup", "restore", _directory["state"], "--yes");
        await AssertSucceedsAsync("\"outcome\": \"done\"", "kv", "delete", "a/b");
        await AssertFailsAsync(1, "error", "kv", "get", "a/b");
        await AssertSucceedsAsync("token ", "lock", "run", "l", "--", "sh", "-c", "echo token $RAFT_LOCK_TOKEN");
        await AssertFailsAsync(1, "was not skipped", "replica", "skip", "1", "1");
        await AssertSucceedsAsync("\"holders\": []", "lock", "show", "l");
        await AssertSucceedsAsync("INFO", "debug", "log");
        await AssertSucceedsAsync("done", "debug", "log", "--level", "warning");
        Assert.DoesNotContain(
            "unknown value", await AssertSucceedsAsync("raft.servers = [{ id = n1, address = ", "debug", "settings"));
        await AssertSucceedsAsync("3 servers", "debug", "bundle", _directory["bundle.zip"]);
        await using (var bundle = await ZipFile.OpenReadAsync(_directory["bundle.zip"]))
        {
            Assert.Equal(21, bundle.Entries.Count);
        }

        await AssertFailsAsync(2, "Unrecognized command or argument 'nonsense'", "nonsense");
        await AssertFailsAsync(2, "'id'", "member", "remove");
        await AssertFailsAsync(2, "is not a URL", "status", "--url", "nowhere");
        await AssertFailsAsync(1, "did not respond", "status", "--url", others[0].Options.Http.ToString());
        await AssertFailsAsync(1, "Raft__ServerId", "offline", "inspect");
        await AssertSucceedsAsync("Commands:", "--help");
    }

    private async Task WatchAsync()
    {
        var start = new ProcessStartInfo(_directory["tool/raftctl"], ["kv", "watch", "w"]) { RedirectStandardOutput = true };
        start.Environment["RAFT_URL"] = _urls;
        using var watch = Spawner.Start(start);
        var change = watch.StandardOutput.ReadLineAsync();
        while (!change.IsCompleted)
        {
            // An argument that starts with @ must not be treated as a response file.
            await AssertSucceedsAsync("\"outcome\": \"done\"", "kv", "put", "w/x", "@home");
        }

        Assert.Equal("w/x = @home", await change);
        await AssertSucceedsAsync("\"outcome\": \"done\"", "kv", "put", "w/x", "soon", "--ttl", "3600");
        await AssertSucceedsAsync("w/x = soon (expires in 3", "kv", "list", "w");
        await AssertSucceedsAsync("\"outcome\": \"done\"", "kv", "renew", "w/x", "--ttl", "1");
        while (await watch.StandardOutput.ReadLineAsync() is var line and not "w/x expired")
        {
            Assert.StartsWith("w/x = ", line, StringComparison.Ordinal);
        }

        watch.Kill();
    }

    private async Task InstallAsync()
    {
        var feed = _directory["feed"];
        await RunAsync(
            "dotnet", "pack", "-c", "Release", "--no-build", Path.Combine(RepositoryFiles.Root, "src/Raft.Tool"), "-o", feed);
        await RunAsync(
            "dotnet", "tool", "install", "Raft.Tool", "--tool-path", _directory["tool"], "--add-source", feed);

        async Task RunAsync(string program, params string[] arguments)
        {
            var (exit, stdout, stderr) = await StartAsync(program, arguments);
            Assert.True(exit == 0, stdout + stderr);
        }
    }

    private async Task<string> AssertSucceedsAsync(string expected, params string[] arguments)
    {
        var (exit, stdout, stderr) = await StartAsync(_directory["tool/raftctl"], arguments);
        Assert.True(
            exit == 0 && stdout.Contains(expected, StringComparison.Ordinal),
            $"raftctl {string.Join(' ', arguments)}: {exit}\n{stdout}\n{stderr}");
        return stdout;
    }

    private async Task AssertFailsAsync(int code, string expected, params string[] arguments)
    {
        var (exit, stdout, stderr) = await StartAsync(_directory["tool/raftctl"], arguments);
        Assert.True(
            exit == code && stderr.Contains(expected, StringComparison.Ordinal),
            $"raftctl {string.Join(' ', arguments)}: {exit}\n{stdout}\n{stderr}");
    }

    private async Task<(int Exit, string Output, string Error)> StartAsync(string program, string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["RAFT_URL"] = _urls;
        using var process = Process.Start(start)!;
        var (stdout, stderr) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return (process.ExitCode, await stdout, await stderr);
    }
}
