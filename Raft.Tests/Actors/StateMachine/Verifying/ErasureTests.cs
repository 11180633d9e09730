using System.Text;
using Raft.Backups;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.StateMachine.Verifying;

/// <summary>Tests that no file contains deleted data after an erasure.</summary>
public sealed class ErasureTests : IDisposable
{
    private const string Secret = "PERSONAL";

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(3);

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Deleted_keys_and_retained_results_leave_all_files_and_the_rest_survives_a_restart()
    {
        await using (var first = Start(0))
        await using (Start(1))
        await using (Start(2))
        {
            foreach (var name in new[] { "first", "second" })
            {
                await first.GetDictionary<string, string>(name).SetAsync("kept", "value");
                await first.GetDictionary<string, string>(name).SetAsync(Secret, Secret);
            }

            await first.GetClient("first").RequestAsync<SnapshotTaken>(new TakeSnapshot());
            Directory.CreateDirectory(_directory["first", "n1", "quarantine"]);
            await File.WriteAllTextAsync(_directory["first", "n1", "quarantine", "state.raftbackup"], Secret);
            await File.WriteAllTextAsync(_directory["first", "n1", "stop-1.raftbackup"], Secret);
            await first.GetDictionary<string, string>("first").RemoveAsync(Secret);
            await first.GetDictionary<string, string>("second").RemoveAsync(Secret);
            await first.GetClient("echo").ApplyAsync(Secret);
            Assert.InRange(FilesWithSecret().Count, 8, int.MaxValue);

            await first.Backups.EraseDeletedAsync();

            Assert.Empty(FilesWithSecret());
        }

        await using var restarted = Start(0);
        await using var other = Start(1);
        Assert.Equal("value", (await restarted.GetDictionary<string, string>("first").GetAsync("kept"))!.Value);
        Assert.Equal("value", (await restarted.GetDictionary<string, string>("second").GetAsync("kept"))!.Value);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Erasure_fails_while_a_member_is_down() => ScriptedCluster.Run("entities", static async (cluster, service) =>
    {
        var client = new BackupClient([service.Backup]);
        var options = new BackupOptions { RetryTimeout = TimeSpan.FromSeconds(30) };
        cluster.Kill(ScriptedCluster.N3);

        var failure = await Assert.ThrowsAsync<BackupException>(() => client.EraseDeletedAsync(options));

        Assert.Contains("server n3 has not finished", failure.Message, StringComparison.Ordinal);
        cluster.Start(ScriptedCluster.N3);
        await client.EraseDeletedAsync(options);
    }, seconds: 80);

    /// <summary>The entities are interleaved and deleted in turn, so that SQLite moves rows before it deletes them.</summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Deleted_events_leave_the_entity_store_wherever_their_rows_have_been()
    {
        const int Entities = 20;
        const int Events = 300;
        var random = new Random(1);
        var index = 0L;
        using var store = new EntityLog();
        store.Open(_directory.Path);
        for (var number = 1; number <= Events; number++)
        {
            for (var entity = 0; entity < Entities; entity++)
            {
                Append(entity, number, entity < 4 ? "harmless" : Secret);
            }
        }

        for (var entity = 4; entity < Entities; entity++)
        {
            Apply(new DeleteEvents($"e{entity}", Events));
            store.Commit(new byte[1]);
        }

        Assert.NotEmpty(FilesWithSecret());
        Assert.True(SpinWait.SpinUntil(store.EraseDeleted, TimeSpan.FromMinutes(1)));
        Assert.Empty(FilesWithSecret());

        Apply(new DeleteEvents("e0", Events));
        store.Commit(new byte[1]);
        Assert.Empty(FilesWithSecret());
        Assert.NotEmpty(store.Scrub().ToList());

        void Append(int entity, int number, string word)
        {
            var words = Enumerable.Repeat(word, random.Next(100) == 0 ? 3000 : random.Next(1, 60));
            var data = new EventData(number, 0, 1, string.Empty, string.Empty, Encoding.ASCII.GetBytes(string.Concat(words)), []);
            Apply(new AppendEvents([new EntityWrite($"e{entity}", "writer", number - 1, [data])]));
        }

        void Apply(EntityCommand command) => store.Apply(new Command(++index, 1, EntityCodec.Encode(command), null, default, 0));
    }

    // Locks prevent the reading of the lock file, and on Windows of SQLite's index. Neither holds data.
    private List<string> FilesWithSecret() =>
    [
        .. Directory.EnumerateFiles(_directory.Path, "*", SearchOption.AllDirectories)
            .Where(static path => Path.GetFileName(path) is not ("lock" or "entities.db-shm"))
            .Where(static path =>
            {
                using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                using var reader = new StreamReader(file, Encoding.Latin1, detectEncodingFromByteOrderMarks: false);
                return reader.ReadToEnd().Contains(Secret, StringComparison.Ordinal);
            }),
    ];

    private RaftRuntime Start(int server) => RaftRuntime.Start(raft => raft
        .AddHocon($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            raft {
              server-id = n{{server}}
              servers = [
                { id = n0, address = "akka.tcp://raft@127.0.0.1:{{_ports[0]}}" }
                { id = n1, address = "akka.tcp://raft@127.0.0.1:{{_ports[1]}}" }
                { id = n2, address = "akka.tcp://raft@127.0.0.1:{{_ports[2]}}" }
              ]
              storage.directory = {{HoconText.Quote(_directory.Path)}}
            }
            """)
        .ConfigureClients(static client => client with { Timeout = TimeSpan.FromMinutes(1) })
        .AddDictionary<string, string>("first", "first")
        .AddDictionary<string, string>("second", "second")
        .AddGroup("echo", static () => new Echo()));

    private sealed class Echo : IStateMachine
    {
        public object? Apply(in Command command) => command.Value;

        public object? Query(object query) => query;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(0);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<int>(static _ => { });
    }
}
