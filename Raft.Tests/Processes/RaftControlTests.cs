using System.Diagnostics;
using System.IO.Compression;
using System.Text.Json;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests <c>raftctl</c> as users get it: packed, installed as a .NET tool, and run against three hosts.</summary>
[Collection(ProcessGroup.OperatingLane)]
[Trait("Category", ProcessGroup.Category)]
public sealed class RaftControlTests(ITestOutputHelper output) : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private string _urls = string.Empty;

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Each_command_does_what_it_says_also_with_a_dead_server()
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
        await DoneAsync("is the leader in term", "status");
        await DoneAsync("\"outcome\": \"done\"", "put", "a/b", "hello");
        Assert.Equal("hello", await DoneAsync("hello", "get", "a/b"));
        await DoneAsync("a/b = hello", "list", "a");
        await WatchAsync();
        await FailsAsync(1, "\"outcome\": \"notDone\"", "put", "a/b", "again", "--expect", "other");
        await DoneAsync("\"leader\"", "transfer", others[1].Id);
        await DoneAsync("\"index\"", "snapshot", "take");

        others[0].Kill();
        await group.LeaderAsync(others[1], leader);
        using (var status = JsonDocument.Parse(await DoneAsync("members", "status", "--json")))
        {
            Assert.Equal(3, status.RootElement.GetProperty("members").GetArrayLength());
        }

        await DoneAsync("\"servers\"", "member", "list");
        await DoneAsync("nonvoter", "member", "demote", others[0].Id);
        await DoneAsync("\"servers\"", "member", "remove", others[0].Id);
        await FailsAsync(1, "n9", "member", "promote", "n9");
        await DoneAsync("the state of group kv", "snapshot", "export", _directory["state"]);
        await DoneAsync("valid; group kv", "snapshot", "verify", _directory["state"]);
        await FailsAsync(1, "add --yes", "snapshot", "import", _directory["state"]);
        await DoneAsync("\"index\"", "snapshot", "import", _directory["state"], "--yes");
        await DoneAsync("\"outcome\": \"done\"", "delete", "a/b");
        await FailsAsync(1, "error", "get", "a/b");
        await DoneAsync("token ", "lock", "l", "--", "sh", "-c", "echo token $RAFT_LOCK_TOKEN");
        await FailsAsync(1, "was not skipped", "entry", "skip", "1", "1");
        await DoneAsync("\"holders\": []", "locks", "l");
        await DoneAsync("INFO", "log");
        await DoneAsync("done", "log", "--level", "warning");
        Assert.DoesNotContain("unknown value", await DoneAsync("raft.servers = [{ id = n1, address = ", "settings"));
        await DoneAsync("3 servers", "bundle", _directory["bundle.zip"]);
        await using (var bundle = await ZipFile.OpenReadAsync(_directory["bundle.zip"]))
        {
            Assert.Equal(21, bundle.Entries.Count);
        }

        await FailsAsync(2, "Unrecognized command or argument 'nonsense'", "nonsense");
        await FailsAsync(2, "'id'", "member", "remove");
        await FailsAsync(2, "is not a URL", "status", "--url", "nowhere");
        await FailsAsync(1, "did not respond", "status", "--url", others[0].Options.Http.ToString());
        await FailsAsync(1, "RAFT_SERVER_ID", "inspect");
        await DoneAsync("Commands:", "--help");
    }

    private async Task WatchAsync()
    {
        var start = new ProcessStartInfo(_directory["tool/raftctl"], ["watch", "w"]) { RedirectStandardOutput = true };
        start.Environment["RAFT_URL"] = _urls;
        using var watch = Spawner.Start(start);
        var change = watch.StandardOutput.ReadLineAsync();
        while (!change.IsCompleted)
        {
            // An argument that starts with @ must not be treated as a response file.
            await DoneAsync("\"outcome\": \"done\"", "put", "w/x", "@home");
        }

        Assert.Equal("w/x = @home", await change);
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
            var (exit, said, wrong) = await StartAsync(program, arguments);
            Assert.True(exit == 0, said + wrong);
        }
    }

    private async Task<string> DoneAsync(string says, params string[] arguments)
    {
        var (exit, said, wrong) = await StartAsync(_directory["tool/raftctl"], arguments);
        Assert.True(
            exit == 0 && said.Contains(says, StringComparison.Ordinal),
            $"raftctl {string.Join(' ', arguments)}: {exit}\n{said}\n{wrong}");
        return said;
    }

    private async Task FailsAsync(int code, string says, params string[] arguments)
    {
        var (exit, said, wrong) = await StartAsync(_directory["tool/raftctl"], arguments);
        Assert.True(
            exit == code && wrong.Contains(says, StringComparison.Ordinal),
            $"raftctl {string.Join(' ', arguments)}: {exit}\n{said}\n{wrong}");
    }

    private async Task<(int Exit, string Output, string Error)> StartAsync(string program, string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["RAFT_URL"] = _urls;
        using var process = Process.Start(start)!;
        var (said, wrong) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return (process.ExitCode, await said, await wrong);
    }
}
