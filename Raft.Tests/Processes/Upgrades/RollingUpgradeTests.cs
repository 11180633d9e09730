using System.Text.Json.Nodes;
using Raft.Actors.Protocol.Stored;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>
/// Upgrades three processes from the previous release under load, rolls them back, and upgrades them again. The load uses every
/// process, so the clients of each release talk to the leaders of both. Groups at level 1 come from the recording of 0.3.0.
/// </summary>
public abstract class RollingUpgradeTests : IDisposable
{
    private readonly Release _old = Release.Build("0.4.0");
    private readonly Release _new = Release.Current;
    private readonly Dictionary<HostProcess, Release> _running = [];

    /// <param name="output">The test output.</param>
    /// <param name="address">Returns the IP address that a server has in the recording.</param>
    private protected RollingUpgradeTests(ITestOutputHelper output, Func<int, string> address)
    {
        Output = output;
        Group = new HostGroup(output, address, static options => options);
    }

    private protected ITestOutputHelper Output { get; }

    private protected HostGroup Group { get; }

    /// <summary>The path of the operators' HTTP API.</summary>
    private protected abstract string Prefix { get; }

    /// <summary>The groups to which the load writes.</summary>
    private protected abstract string[] Groups { get; }

    /// <summary>The group of a key that the load does not use, and its path below <see cref="Prefix"/>.</summary>
    private protected abstract (string Group, string Path) Counter { get; }

    private static bool FinishEndsRollback => GroupLevel.Newest > GroupLevel.OfPreviousRelease;

    [Theory]
    [InlineData(GroupLevel.First)]
    [InlineData(GroupLevel.OfPreviousRelease)]
    public async Task Upgrade_and_rollback_under_load_keep_every_acknowledged_write(int level)
    {
        var (n1, n2, n3) = (Group.Hosts[0], Group.Hosts[1], Group.Hosts[2]);
        await (level == GroupLevel.First ? StartFromRecordingAsync() : StartOldReleaseAsync());
        await AssertLevelsAsync(_ => level);
        await using var load = StartLoad();
        await load.ProgressAsync();

        await ReplaceWithSnapshotAsync(n1, _new, load);
        await LeadAndVerifyAsync(n2, load);
        await LeadAndVerifyAsync(n1, load);
        await ReplaceAsync(n2, _new, load);
        await LeadAndVerifyAsync(n3, load);
        await ReplaceAsync(n3, _new, load);
        await LeadAndVerifyAsync(n2, load);
        await AssertOldReleaseRestoresAsync(n2, load);

        // Each server now starts the old release from snapshots that the new one has written, and n2 also after a kill.
        await TakeSnapshotsAsync(n1);
        await ReplaceWithSnapshotAsync(n1, _old, load);
        await LeadAndVerifyAsync(n1, load);
        n2.Kill();
        await ReplaceAsync(n2, _old, load);
        await LeadAndVerifyAsync(n3, load);
        await ReplaceAsync(n3, _old, load);
        await LeadAndVerifyAsync(n3, load);

        await ReplaceAsync(n1, _new, load);
        await ReplaceAsync(n2, _new, load);
        await AssertLevelsAsync(_ => level);
        await AssertRollbackAfterIncrementAsync(n1, load);
        await ReplaceAsync(n1, _new, load);
        if (FinishEndsRollback)
        {
            await AssertFinishIsRefusedAsync(n2, n3, load);
        }

        await ReplaceAsync(n3, _new, load);
        await AssertLevelsAsync(group => group == Counter.Group ? Math.Max(level, GroupLevel.ExactExpiry) : level);
        await Poll.UntilPassedAsync(() => _new.RunAsync(n1, "upgrade", "finish"));
        await Poll.UntilPassedAsync(() => AssertLevelsAsync(static _ => GroupLevel.Newest));

        if (FinishEndsRollback)
        {
            // The old release meets the new level first in the log, and then in a snapshot.
            await AssertOldReleaseServesNothingAsync(n3, load);
            await TakeSnapshotsAsync(n2);
            await AssertOldReleaseServesNothingAsync(n2, load);
        }
        else
        {
            await ReplaceAsync(n3, _old, load);
            await LeadAndVerifyAsync(n3, load);
        }

        await load.PauseAsync();
        await load.CheckAsync();
    }

    public void Dispose()
    {
        Group.Dispose();
        GC.SuppressFinalize(this);
    }

    private protected abstract HostOptions Deploy(HostGroup group, HostProcess host, Release release);

    private protected abstract IUpgradeLoad StartLoad();

    /// <summary>Returns whether a server responds to any read from its own state.</summary>
    private protected abstract Task<bool> ServesStaleReadsAsync(HostProcess host);

    /// <summary>Starts the old release on recorded groups at level 1, and removes what the load's checks refuse.</summary>
    private protected abstract Task StartFromRecordingAsync();

    private protected Task StartOldReleaseAsync() =>
        Task.WhenAll(Group.Hosts.Select(host => StartOldReleaseAsync(host, awaitsReadiness: true)));

    private protected Task StartOldReleaseAsync(HostProcess host, bool awaitsReadiness) =>
        StartAsync(Group, host, _old, Group.Path("store"), awaitsReadiness);

    private protected Task RunOldRaftctlAsync(HostProcess host, params string[] arguments) =>
        Poll.UntilPassedAsync(() => _old.RunAsync(host, arguments));

    private void Launch(HostGroup group, HostProcess host, Release release, string store)
    {
        group.Log($"starting {host.Id} with {release.Version}");
        var options = Deploy(group, host, release);
        host.Change(_ => options with
        {
            Environment = options.Environment.SetItems(new Dictionary<string, string>
            {
                ["RAFT_URL"] = new Uri(options.Http, Prefix).ToString(),
                ["Raft__Backup__Url"] = store,
                ["Raft__Backup__EncryptionKey"] = DepotRecording.Key,
                ["Raft__Snapshots__TrailingEntries"] = "0",
            }),
        });
        _running[host] = release;
        host.Start();
    }

    private async Task StartAsync(HostGroup group, HostProcess host, Release release, string store, bool awaitsReadiness = true)
    {
        Launch(group, host, release, store);
        await Poll.UntilPassedAsync(async () =>
        {
            Assert.False(host.HasExited);
            var software = (string?)(await StatusAsync(host, Groups[0]))["software"];
            Assert.StartsWith(release.Version, software, StringComparison.Ordinal);
            if (awaitsReadiness)
            {
                await SendAsync(host, HttpMethod.Get, "health/ready");
            }
        });
    }

    private async Task StopAsync(HostProcess host)
    {
        if (host.IsRunning)
        {
            Assert.Equal(0, await host.TerminateAsync());
        }
    }

    private async Task ReplaceAsync(HostProcess host, Release release, IUpgradeLoad load)
    {
        await StopAsync(host);
        await StartAsync(Group, host, release, Group.Path("store"));
        await load.ProgressAsync();
    }

    /// <summary>Replaces a server after the others have compacted their logs, so that it must install their snapshots.</summary>
    private async Task ReplaceWithSnapshotAsync(HostProcess host, Release release, IUpgradeLoad load)
    {
        var others = Group.Hosts.Where(other => other != host).ToArray();
        Assert.All(others, other => Assert.NotEqual(release, _running[other]));
        await StopAsync(host);
        await load.ProgressAsync();
        var missed = new Dictionary<string, long>();
        foreach (var group in Groups)
        {
            missed[group] = (long)(await StatusAsync(others[0], group))["lastLogIndex"]!;
        }

        await Task.WhenAll(Groups.SelectMany(group => others.Select(other => Poll.UntilPassedAsync(async () =>
        {
            await SendAsync(other, HttpMethod.Post, $"groups/{group}/snapshots");
            await AssertCompactedAsync(other, group);
        }))));
        await ReplaceAsync(host, release, load);
        await Task.WhenAll(Groups.Select(group => Poll.UntilPassedAsync(() => AssertCompactedAsync(host, group))));

        async Task AssertCompactedAsync(HostProcess server, string group) =>
            Assert.True((long)(await StatusAsync(server, group))["firstLogIndex"]! > missed[group], $"{server.Id} in {group}");
    }

    /// <summary>Lets a server lead all groups under load, and then compares the replicas.</summary>
    private async Task LeadAndVerifyAsync(HostProcess leader, IUpgradeLoad load)
    {
        Group.Log($"{leader.Id} leads with {_running[leader].Version}");
        await Task.WhenAll(Groups.Select(group => Poll.UntilPassedAsync(async () =>
        {
            if ((string?)(await StatusAsync(leader, group))["role"] != "leader")
            {
                await SendAsync(leader, HttpMethod.Post, $"groups/{group}/leader?to={leader.Id}");
            }

            Assert.Equal("leader", (string?)(await StatusAsync(leader, group))["role"]);
        })));
        await load.ProgressAsync();

        // The other release's raftctl asks. A replica that is slow misses a check, but one that differs would be repaired.
        var raftctl = _running[leader] == _old ? _new : _old;
        await Poll.UntilPassedAsync(() => raftctl.RunAsync(leader, "replica", "verify"));
        foreach (var (host, group) in Group.Hosts.SelectMany(host => Groups.Select(group => (host, group))))
        {
            Assert.Equal(0, (int)(await StatusAsync(host, group))["integrity"]!["repairs"]!);
        }
    }

    /// <summary>Restores a backup and the archive of the new release into new clusters of the old one.</summary>
    private async Task AssertOldReleaseRestoresAsync(HostProcess leader, IUpgradeLoad load)
    {
        await Poll.UntilPassedAsync(() => _new.RunAsync(leader, "archive", "base"));
        await load.ProgressAsync();
        await load.PauseAsync();
        await load.CheckAsync();
        var contents = await load.ReadContentsAsync(leader);
        await _new.RunAsync(leader, "backup", "create", Group.Path("new.raftbackup"));
        await Poll.UntilPassedAsync(() => _new.RunAsync(leader, "archive", "verify"));

        using HostGroup fromBackup = CreateWaitingCluster(), fromArchive = CreateWaitingCluster();
        await StartAsync(fromBackup, fromBackup.Hosts[0], _old, "none", awaitsReadiness: false);
        await Poll.UntilPassedAsync(
            () => _old.RunAsync(fromBackup.Hosts[0], "backup", "restore", Group.Path("new.raftbackup"), "--yes"));
        Assert.Equal(contents, await load.ReadContentsAsync(fromBackup.Hosts[0]));
        fromBackup.Hosts[0].Kill();

        // The leaders keep adding objects, whose temporary files come and go.
        Assert.Null(await Poll.ReadUntilAsync(
            () => Task.FromResult(Record.Exception(() => DirectoryCopy.Create(Group.Path("store"), fromArchive.Path("store")))),
            static failure => failure is not FileNotFoundException));
        await StartAsync(fromArchive, fromArchive.Hosts[0], _old, fromArchive.Path("store"), awaitsReadiness: false);
        await Poll.UntilPassedAsync(() => _old.RunAsync(fromArchive.Hosts[0], "archive", "restore", "--latest", "--yes"));
        Assert.Equal(contents, await load.ReadContentsAsync(fromArchive.Hosts[0]));
        load.Resume();

        HostGroup CreateWaitingCluster() => new(Output, static options => options with { AutoInit = false }, size: 1);
    }

    /// <summary>Sends a command that raises a group from level 1, and then rolls back the leader that has taken it.</summary>
    private async Task AssertRollbackAfterIncrementAsync(HostProcess host, IUpgradeLoad load)
    {
        await LeadAndVerifyAsync(host, load);
        long? sum = null;
        await Poll.UntilPassedAsync(
            async () => sum = (long)(await SendAsync(host, HttpMethod.Post, $"{Counter.Path}&add=5"))["value"]!);

        await ReplaceAsync(host, _old, load);
        await LeadAndVerifyAsync(host, load);

        await Poll.UntilPassedAsync(
            async () => Assert.Equal($"{sum}", (string?)await SendAsync(host, HttpMethod.Get, Counter.Path)));
        await SendAsync(host, HttpMethod.Delete, Counter.Path);
    }

    private async Task AssertFinishIsRefusedAsync(HostProcess leader, HostProcess outdated, IUpgradeLoad load)
    {
        await LeadAndVerifyAsync(leader, load);
        var (code, _, error) = await _new.TryRunAsync(leader, "upgrade", "finish");
        Assert.Equal(1, code);
        Assert.Contains(outdated.Id, error, StringComparison.Ordinal);

        // raftctl has only looked at the status. The leader refuses too.
        foreach (var group in Groups)
        {
            var response = await leader.Client.AdministerAsync(HttpMethod.Post, PathOf($"groups/{group}/upgrade/finish"));
            Assert.NotEqual(200, response.Status);
            Assert.Contains(outdated.Id, response.Text, StringComparison.Ordinal);
        }
    }

    private async Task AssertLevelsAsync(Func<string, int> levelOf)
    {
        foreach (var (host, group) in Group.Hosts.SelectMany(host => Groups.Select(group => (host, group))))
        {
            Assert.Equal((group, levelOf(group)), (group, (int)(await StatusAsync(host, group))["level"]!));
        }
    }

    /// <summary>Rolls a server back too late, and then starts the new release from the same directory.</summary>
    private async Task AssertOldReleaseServesNothingAsync(HostProcess host, IUpgradeLoad load)
    {
        await load.ProgressAsync();
        Assert.True(await ServesStaleReadsAsync(host));
        var before = await Task.WhenAll(Groups.Select(group => StatusAsync(host, group)));
        await StopAsync(host);
        var earlierOutput = host.Output.Length;

        Launch(Group, host, _old, Group.Path("store"));
        await Poll.UntilPassedAsync(async () =>
        {
            var ready = await host.Client.GetPathAsync(PathOf("health/ready"));
            if (ready.Status == 200 || await ServesStaleReadsAsync(host))
            {
                throw new InvalidOperationException($"{host.Id} serves with {_old.Version}");
            }

            Assert.Equal(503, ready.Status);

            // A server that can read all of a level's formats names the level instead.
            var reason = $"({StoredFormat.FromLaterVersion}|supports level {GroupLevel.OfPreviousRelease}, not)";
            Assert.All(Groups, group => Assert.Matches($"raft/{group}/{host.Id} .*{reason}", host.Output[earlierOutput..]));
        });
        await load.ProgressAsync(except: host);
        Assert.Equal(503, (await host.Client.GetPathAsync(PathOf("health/ready"))).Status);
        Assert.False(await ServesStaleReadsAsync(host));

        // A server that had lost its journal would get another identity, and one that had lost its state would be repaired.
        await ReplaceAsync(host, _new, load);
        Assert.Empty(Directory.GetDirectories(host.Options.DataDirectory, "quarantine", SearchOption.AllDirectories));
        foreach (var (group, earlier) in Groups.Zip(before))
        {
            Assert.Equal((string?)earlier["journal"], (string?)(await StatusAsync(host, group))["journal"]);
        }

        await LeadAndVerifyAsync(host, load);
    }

    private Task TakeSnapshotsAsync(HostProcess host) => Task.WhenAll(
        Groups.Select(group => Poll.UntilPassedAsync(() => SendAsync(host, HttpMethod.Post, $"groups/{group}/snapshots"))));

    private string PathOf(string path) => $"{Prefix.TrimEnd('/')}/{path}";

    private Task<JsonNode> StatusAsync(HostProcess host, string group) =>
        SendAsync(host, HttpMethod.Get, $"groups/{group}/status");

    private async Task<JsonNode> SendAsync(HostProcess host, HttpMethod method, string path)
    {
        var response = await host.Client.AdministerAsync(method, PathOf(path));
        Assert.True(response.Status == 200, $"{host.Id}: {method} {path}: {response.Status} {response.Text}");
        return response.Text is ['{', ..] ? JsonNode.Parse(response.Text)! : response.Text;
    }
}

[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class HostUpgradeTests(ITestOutputHelper output) : RollingUpgradeTests(output, RecordedRelease.AddressOf)
{
    private protected override string Prefix => "/";

    private protected override string[] Groups => ["kv"];

    private protected override (string Group, string Path) Counter => ("kv", "kv?key=hits");

    private protected override HostOptions Deploy(HostGroup group, HostProcess host, Release release) =>
        release.AsHost(host.Options);

    private protected override IUpgradeLoad StartLoad() => new HostLoad(Group);

    private protected override async Task<bool> ServesStaleReadsAsync(HostProcess host) =>
        (await host.Client.GetAsync("list-l4", "stale")).Outcome == KnownOutcome.Done;

    private protected override async Task StartFromRecordingAsync()
    {
        var recording = new RecordedRelease(Path.Combine(RecordedRelease.Root, RecordedRelease.FirstVersion), Output);
        await DataTarball.UnpackAsync(recording.Servers, Group.Path(string.Empty));
        foreach (var host in Group.Hosts)
        {
            Directory.Delete(Path.Combine(host.Options.DataDirectory, "locks"), recursive: true);
        }

        await StartOldReleaseAsync();
        foreach (var key in (await Group.ConvergedAsync()).Keys.Keys)
        {
            await Poll.ReadUntilAsync(
                () => Group.Hosts[0].Client.AdministerAsync(HttpMethod.Delete, $"/kv/{key}"),
                static response => response.Status is 200 or 404);
        }
    }
}

[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ApplicationUpgradeTests(ITestOutputHelper output) : RollingUpgradeTests(output, DepotRecording.AddressOf)
{
    private protected override string Prefix => "/raft";

    private protected override string[] Groups => ["orders", "ledger", "collections", "locks", "entities"];

    private protected override (string Group, string Path) Counter => ("collections", "kv?dictionary=stock&key=hits");

    private protected override HostOptions Deploy(HostGroup group, HostProcess host, Release release) =>
        release.AsDepot(host.Options) with
        {
            Environment = DepotClient.EnvironmentOf(group, host)
                .SetItem("Raft__Storage__Provider", host.Id == "n2" ? "sqlite" : "files"),
        };

    private protected override IUpgradeLoad StartLoad() => new DepotLoad(Group);

    private protected override async Task<bool> ServesStaleReadsAsync(HostProcess host) =>
        (await host.Client.GetPathAsync("/stale")).Text == "true";

    private protected override async Task StartFromRecordingAsync()
    {
        // The recorded server is the only member of its groups.
        var n1 = Group.Hosts[0];
        await DepotRecording.Of(RecordedRelease.FirstVersion).UnpackAsync("files", n1.Options.DataDirectory);
        DataTarball.DeleteOrigins(n1.Options.DataDirectory);
        await Task.WhenAll(Group.Hosts.Select(host => StartOldReleaseAsync(host, awaitsReadiness: host == n1)));
        foreach (var host in Group.Hosts.Skip(1))
        {
            await RunOldRaftctlAsync(n1, "member", "add", host.Id, $"{Group.AddressOf(host)}");
            using var added = new DepotClient(host);
            await added.AwaitReadinessAsync();
        }

        using var depot = new DepotClient(n1);
        foreach (var effects in new[] { "timers", "outbox" })
        {
            await depot.SendAsync($"POST /raft/{effects}/drop?all=true");
            await depot.SendAsync($"POST /raft/{effects}/resume");
        }
    }
}
