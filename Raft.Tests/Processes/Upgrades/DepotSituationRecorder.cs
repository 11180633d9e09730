using System.Text.Json.Nodes;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>
/// Records three servers of test/Applications/depot that an upgrade may meet besides those of <see cref="DepotRecorder"/>. Each
/// is the only member of its groups, and is killed at the end.
/// </summary>
internal sealed class DepotSituationRecorder(Release release, DepotRecording recording, ITestOutputHelper output) : IDisposable
{
    private readonly HostGroup _group = new(output, DepotRecording.AddressOf, release.AsDepot);

    public Task RecordAsync()
    {
        Directory.CreateDirectory(recording.Folder);
        return Task.WhenAll(RecordFirstLevelAsync(), RecordReplacedStatesAsync(), RecordWaitingGroupsAsync());
    }

    public void Dispose() => _group.Dispose();

    /// <summary>Continues a server and an archive of 0.3.0, without finishing the upgrade.</summary>
    private async Task RecordFirstLevelAsync()
    {
        var (host, first) = (Configure(DepotRecording.FirstLevel), DepotRecording.Of(RecordedRelease.FirstVersion));
        var store = _group.Path("store");
        await first.UnpackAsync("files", host.Options.DataDirectory);
        await first.UnpackAsync("archive-encrypted", store);
        DataTarball.DeleteOrigins(host.Options.DataDirectory);
        host.SetEnvironment(host.Options.Environment
            .SetItem("Raft__Backup__Url", store)
            .SetItem("Raft__Backup__EncryptionKey", DepotRecording.Key));
        using var depot = await StartAsync(host);
        await depot.SendAsync("POST /raft/timers/resume");
        await depot.SendAsync("POST /raft/outbox/resume");
        await depot.AwaitDeliveryAsync("unsent");
        await depot.AwaitDeliveryAsync("unshipped");

        await DepotRecorder.WriteRoundAsync(depot, "e");
        List<string> sessions = [await DepotRecorder.OpenSessionAsync(depot)];
        await DepotRecorder.TakeSnapshotsAsync(depot);
        await DepotRecorder.WriteRoundAsync(depot, "f");
        sessions.Add(await DepotRecorder.OpenSessionAsync(depot));
        await PauseAsync(depot);

        foreach (var group in DepotClient.Groups)
        {
            Assert.Equal(GroupLevel.First, (int)(await depot.StatusAsync(group))["level"]!);
        }

        await recording.WriteFactsAsync(
            DepotRecording.FirstLevel, await DepotRecorder.ReadFactsAsync(depot, ["a", "b", "c", "d", "e", "f"], sessions));
        await Poll.UntilPassedAsync(() => release.RunAsync(host, "archive", "verify"));
        await KillAndPackAsync(host, DepotRecording.FirstLevel);
        await DataTarball.PackAsync(store, recording[$"archive-{DepotRecording.FirstLevel}.tar.gz"]);
    }

    /// <summary>Restores a backup over later writes. The facts are those of the replaced states.</summary>
    private async Task RecordReplacedStatesAsync()
    {
        var host = Configure(DepotRecording.Replaced);
        using var depot = await StartAsync(host);
        await DepotRecorder.WriteRoundAsync(depot, "a");
        await release.RunAsync(host, "backup", "create", "early.raftbackup");
        await DepotRecorder.WriteRoundAsync(depot, "b");
        await PauseAsync(depot);
        await recording.WriteFactsAsync(DepotRecording.Replaced, await DepotRecorder.ReadFactsAsync(depot, ["a", "b"], []));

        await release.RunAsync(host, "backup", "restore", "early.raftbackup", "--yes");
        await KillAndPackAsync(host, DepotRecording.Replaced);
    }

    private async Task RecordWaitingGroupsAsync()
    {
        var host = Configure(DepotRecording.Waiting);
        host.Change(static options => options with { AutoInit = false });
        host.Start();
        using var depot = new DepotClient(host);
        await depot.AwaitWaitingGroupsAsync();

        var statuses = new JsonObject();
        await DepotRecorder.AddStatusesAsync(statuses, depot);
        await recording.WriteFactsAsync(DepotRecording.Waiting, new DepotFacts([], statuses));
        await KillAndPackAsync(host, DepotRecording.Waiting);
    }

    private HostProcess Configure(string name)
    {
        var host = _group[DepotRecording.ServerOf(name)];
        host.SetEnvironment(
            DepotRecorder.EnvironmentOf(_group, host).SetItem("Raft__Servers", $"{host.Id}@{_group.AddressOf(host)}"));
        return host;
    }

    private static async Task<DepotClient> StartAsync(HostProcess host)
    {
        host.Start();
        var depot = new DepotClient(host);
        await depot.AwaitReadinessAsync();
        await Poll.UntilAsync(async () => (int)(await depot.StatusAsync("orders"))["stateMachineVersion"]! == 1);
        return depot;
    }

    /// <summary>Keeps the responses as they are, however much later a test opens the recording.</summary>
    private static async Task PauseAsync(DepotClient depot)
    {
        await depot.SendAsync("POST /raft/outbox/pause");
        await depot.SendAsync("POST /raft/timers/pause");
    }

    private Task KillAndPackAsync(HostProcess host, string name)
    {
        host.Kill();
        return DataTarball.PackAsync(host.Options.DataDirectory, recording[$"{name}.tar.gz"], keepsOrigins: true);
    }
}
