using System.Text;
using Akka.Configuration;
using Raft.Commands.Offline;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Documentation.VisitsExample;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.StateMachine.Loading;

/// <summary>
/// Tests one server with an on-disk state machine and real files, under operator actions and upgrades. The simulation covers
/// the remaining cases.
/// </summary>
public sealed class StateOnDiskTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TemporaryDirectory _directory = new();

    private string State => _directory["data", "g", "n1", "state"];

    private Config Config => ConfigurationFactory.ParseString($$"""
        raft {
          group = g, server-id = n1, servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:4053" } ]
          storage.directory = {{HoconText.Quote(_directory["data"])}}
          snapshots.trailing-entries = 0
        }
        akka { loglevel = OFF, stdout-loglevel = OFF }
        """);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task On_disk_state_without_its_journal_is_neither_served_nor_changed()
    {
        await RunAsync(server => VisitAsync(server, 1));
        Directory.Move(_directory["data"], _directory["old"]);
        Directory.CreateDirectory(Path.GetDirectoryName(State)!);
        Directory.Move(_directory["old", "g", "n1", "state"], State);

        await RunAsync(
            server => UntilAsync<Unavailable>(server, new GetStatus(), down => IsRefusal(down.Message)));

        using var visits = new Visits();
        visits.Open(State);
        Assert.Equal(1L, visits.Query("/"));

        static bool IsRefusal(string text) => text.Contains("belongs to group") && text.Contains("raftctl backup restore");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Data_without_a_bookmark_is_neither_served_nor_changed(bool isNewGroup)
    {
        await RunAsync(server => UntilAsync<Applied>(server, new Apply("/")));
        using (var copied = new Visits())
        {
            copied.Open(State);
            copied.Apply(new Command(1, 1, default, "/copied", default, 0));
            copied.Commit(default);
        }

        if (isNewGroup)
        {
            Directory.Move(_directory["data"], _directory["old"]);
            Directory.CreateDirectory(Path.GetDirectoryName(State)!);
            Directory.Move(_directory["old", "g", "n1", "state"], State);
        }

        await RunAsync(server => UntilNotServingAsync(server, "no bookmark"));
        await RunAsync(server => UntilNotServingAsync(server, "no bookmark"));

        using var visits = new Visits();
        Assert.True(visits.Open(State).IsEmpty);
        Assert.Equal(1L, visits.Query("/copied"));
    }

    [Fact]
    public async Task Upgrade_moves_the_state_to_disk_and_a_downgrade_does_not_treat_it_as_empty()
    {
        await RunAsync(server => VisitAsync(server, 1), static () => new VisitsInMemory());
        await RunAsync(server => VisitAsync(server, 2));
        await RunAsync(server => VisitAsync(server, 3));

        await RunAsync(server => UntilNotServingAsync(server, "has no state"), static () => new VisitsInMemory());

        await RunAsync(server => VisitAsync(server, 4));
    }

    [Fact]
    public async Task Recovered_group_keeps_its_on_disk_state()
    {
        await RunAsync(server => VisitAsync(server, 1));

        await RecoverAsync();

        await RunAsync(server => VisitAsync(server, 2));
    }

    /// <summary>
    /// The log must continue after the state. Otherwise the state machine would skip the next entries as already applied, and
    /// acknowledged writes would be lost.
    /// </summary>
    [Fact]
    public async Task On_disk_state_that_is_ahead_of_a_recovered_log_is_adopted()
    {
        await RunAsync(server => VisitAsync(server, 1));
        DirectoryCopy.Create(_directory["data"], _directory["short"]);
        await RunAsync(async server =>
        {
            for (var count = 2; count < 6; count++)
            {
                await VisitAsync(server, count);
            }
        });
        Directory.Move(_directory["data"], _directory["long"]);
        Directory.Move(_directory["short"], _directory["data"]);
        Directory.Delete(State, recursive: true);
        Directory.Move(_directory["long", "g", "n1", "state"], State);

        await RecoverAsync();

        await RunAsync(server => UntilAsync<RaftStatus>(server, new GetStatus(), status => status.Role == RaftRole.Leader));
        await RunAsync(server => VisitAsync(server, 6));
        await RecoverAsync();
        await RunAsync(server => VisitAsync(server, 7));
    }

    private static async Task VisitAsync(IActorRef server, long count)
    {
        Assert.Equal(count, (await UntilAsync<Applied>(server, new Apply("/"))).Result);
        await UntilAsync<SnapshotTaken>(server, new TakeSnapshot());
    }

    private static Task<RaftStatus> UntilNotServingAsync(IActorRef server, string reason) =>
        UntilAsync<RaftStatus>(server, new GetStatus(), status => status.NotServing?.Contains(reason) == true);

    private static async Task<T> UntilAsync<T>(IActorRef server, IRaftRequest request, Func<T, bool>? condition = null) =>
        (T)await Poll.ReadUntilAsync(() => server.Ask<object>(request, Timeout), response =>
        {
            var isMet = response is T typed && condition?.Invoke(typed) != false;
            Assert.True(isMet || response is not RaftFailure { Outcome: RaftOutcome.Unknown }, $"{response}");
            return isMet;
        });

    private async Task RecoverAsync()
    {
        using var stopped = StoppedServer.Open(RaftStorageSettings.Create(Config), Server1, "g");
        var plan = RecoveryPlan.Create(Server1, stopped.Read(), RaftSettings.Create(Config).InitialConfiguration);
        await stopped.RecoverAsync(plan, TimeProvider.System);
    }

    private async Task RunAsync(Func<IActorRef, Task> use, Func<IStateMachine>? machine = null)
    {
        using var storage = RaftStorage.Open(Config);
        var system = ActorSystem.Create("raft", storage.Apply(BootstrapSetup.Create().WithConfig(Config)));
        try
        {
            await use(RaftExtension.Get(system).Start(RaftSettings.Create(Config), machine ?? (static () => new Visits())));
        }
        finally
        {
            await system.Terminate();
        }
    }

    /// <summary>
    /// The in-memory state machine of the application's previous release. It would interpret a snapshot without blocks as a
    /// state without visits.
    /// </summary>
    private sealed class VisitsInMemory : IStateMachine
    {
        private long _count;

        public object? Apply(in Command command) => ++_count;

        public object? Query(object query) => _count;

        public IStateMachineSnapshot TakeSnapshot() =>
            new StreamSnapshot(stream => stream.Write(Encoding.UTF8.GetBytes($"[\"/\",{_count}]")));

        public IStateMachineRestore BeginRestore() =>
            StreamRestore.Of(stream => stream.Seek(0, SeekOrigin.End) > 0 ? 1 : 0, value => _count = value);
    }
}
