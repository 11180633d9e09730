using System.Text;
using Raft.Collections;
using Raft.Commands.Offline;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Storage.Segments;

/// <summary>Tests three servers that start with damaged segment files.</summary>
[Trait("Category", LongTest.Category)]
public sealed class DamagedJournalTests : IAsyncLifetime, IDisposable
{
    private const int Keys = 10;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = [.. HostGroup.FreePorts(3)];
    private readonly Dictionary<int, RaftRuntime> _servers = [];

    private string Group { get; set; } = "keys";

    [Fact]
    public async Task Damage_that_a_snapshot_covers_stops_no_server()
    {
        await StartAndWriteAsync();
        foreach (var server in _servers.Keys)
        {
            await UntilAsync<SnapshotTaken>(server, new TakeSnapshot(), static _ => true);
        }

        await StopAsync();
        Damage(0, key: 0);
        Damage(1, key: 5);
        Damage(2, key: Keys - 1);
        using (var stopped = StoppedServer.OpenReadOnly(new() { Directory = _directory["0"] }, new ServerId("n0"), Group))
        {
            Assert.Empty(stopped.Read().Problems);
        }

        Start(0, 1, 2);

        Assert.Equal(Keys, (await DictionaryOf(0).GetAllAsync()).Value.Count);
        await AwaitCaughtUpAsync();
        Assert.Empty(Directory.GetDirectories(_directory.Path, "quarantine", SearchOption.AllDirectories));
    }

    [Theory]
    [InlineData("keys")]
    [InlineData("entities")]
    public async Task Other_damage_is_repaired_once_the_others_have_a_leader_and_its_files_are_kept(string group)
    {
        Group = group;
        await StartAndWriteAsync();
        await UntilAsync<SnapshotTaken>(1, new TakeSnapshot(), static _ => true);
        await UntilAsync<SnapshotTaken>(2, new TakeSnapshot(), static _ => true);
        await StopAsync();
        var segment = Damage(0, key: 5);
        var damaged = await File.ReadAllBytesAsync(segment);

        Start(0, 1);
        await UntilAsync<Unavailable>(0, new GetStatus(), static down => down.Reason.Contains("have a leader"));
        await UntilAsync<RaftStatus>(1, new GetStatus(), static status => status.Role == RaftRole.PreCandidate);
        Assert.Equal(damaged, await File.ReadAllBytesAsync(segment));
        Start(2);

        await AwaitCaughtUpAsync();
        Assert.Equal(Keys, (await DictionaryOf(0).GetAllAsync()).Value.Count);
        Assert.Equal(1, (await UntilAsync<RaftStatus>(0, new GetStatus(), static _ => true)).Integrity.Repairs);
        var kept = _directory["0", Group, "n0", "quarantine", "journal-1", Path.GetFileName(segment)];
        Assert.Equal(damaged, await File.ReadAllBytesAsync(kept));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => StopAsync();

    public void Dispose() => _directory.Dispose();

    private IReplicatedDictionary<int, string> DictionaryOf(int server) => _servers[server].GetDictionary<int, string>("names");

    private string Damage(int server, int key)
    {
        var segment = Assert.Single(Directory.GetFiles(_directory[$"{server}", Group, $"n{server}"], "*.seg"));
        StateFiles.Flip(segment, Encoding.UTF8.GetBytes($"marker-{key}"));
        return segment;
    }

    private async Task StartAndWriteAsync()
    {
        Start(0, 1, 2);
        await AwaitCaughtUpAsync();
        for (var key = 0; key < Keys; key++)
        {
            await DictionaryOf(0).SetAsync(key, $"marker-{key}");
            await RaftPersistence.Get(_servers[0]).Group
                .ApplyAsync<EventsAppended>(Replica.Append($"marker-{key}", 0, 1));
        }

        await AwaitCaughtUpAsync();
    }

    private async Task AwaitCaughtUpAsync()
    {
        var committed = 0L;
        foreach (var server in _servers.Keys.Concat(_servers.Keys))
        {
            var status = await UntilAsync<RaftStatus>(server, new GetStatus(), status =>
                !status.LeaderId.IsNone && status.LastApplied >= committed
                && status.Configuration.IsVoter(status.ServerId, status.Journal));
            committed = status.CommitIndex;
        }
    }

    private async Task<T> UntilAsync<T>(int server, IRaftRequest request, Func<T, bool> condition)
    {
        var supervisor = _servers[server].ActorSystem.ActorSelection($"/user/raft-{Group}");
        return (T)(await Poll.ReadUntilAsync(AskAsync, response => response is T typed && condition(typed)))!;

        async Task<object?> AskAsync()
        {
            var found = await supervisor.Ask<ActorIdentity>(new Identify(0), WaitTimeout);
            return found.Subject is null ? null : await found.Subject.Ask<object>(request, WaitTimeout);
        }
    }

    private void Start(params int[] servers)
    {
        var members = _ports.Select(static (port, id) => $"{{ id = n{id}, address = \"akka.tcp://raft@127.0.0.1:{port}\" }}");
        foreach (var server in servers)
        {
            _servers[server] = RaftRuntime.Start(raft => raft
                .AddHocon($$"""
                    akka { loglevel = OFF, stdout-loglevel = OFF }
                    raft {
                      snapshots.trailing-entries = {{(Group == "keys" ? 100 : 1)}}
                      server-id = n{{server}}
                      servers = [{{string.Join(", ", members)}}]
                      storage.directory = {{HoconText.Quote(_directory[$"{server}"])}}
                    }
                    """)
                .ConfigureClients(static client => client with { Timeout = WaitTimeout })
                .AddDictionary<int, string>("names", "keys")
                .AddPersistence());
        }
    }

    private async Task StopAsync()
    {
        await Task.WhenAll(_servers.Values.Select(static server => server.DisposeAsync().AsTask()));
        _servers.Clear();
    }
}
