using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Query;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Migration;

/// <summary>Tests the export into a real Akka.Persistence.Sql journal, which its own plugins then read.</summary>
[Trait("Category", LongTest.Category)]
public sealed class SqlExportTests : IAsyncLifetime, IDisposable
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private static readonly ExportTarget NoOffsets = new() { Offsets = [] };

    private readonly SingleEntityServer _server = new();
    private readonly TemporaryDirectory _directory = new();

    [Theory]
    [InlineData("TagTable")]
    [InlineData("Csv")]
    public async Task Entities_recover_the_same_state_from_sql_and_each_offset_is_followed_by_the_same_events(string tagMode)
    {
        await using var raft = Start(isOnRaft: true, tagMode);
        string[] ids = ["a", "b", "deleted", "snapshot only", "events-view", "snapshot-view"];
        var entities = await Task.WhenAll(ids.Select(id => raft.StartAsync(id)));
        var random = new Random(1);
        for (var number = 0; number < 90; number++)
        {
            await entities[random.Next(3)].WriteAsync(new Tagged($"event {number}", number % 3 == 0 ? ["x", "y"] : ["y"]));
        }

        var before = await raft.ToListAsync(raft.Queries.CurrentAllEvents(Offset.NoOffset()));
        long[] offsets = [0, .. before.Select(static envelope => ((Sequence)envelope.Offset).Value)];
        await entities[1].SaveAsync(new string('s', 10_000));
        await entities[1].DeleteAsync(5);
        await entities[2].DeleteAsync(long.MaxValue);
        await entities[3].SaveAsync("alone");
        await entities[4].WriteAsync(new Bookmark(offsets[30]));
        await entities[5].SaveAsync(new Bookmark(offsets[60]));
        var target = ids[4..].Aggregate(new ExportTarget { Offsets = offsets }, static (all, id) => all.WithProjection<Bookmark>(
            id, static stored => Offset.Sequence(stored.Offset), static (_, offset) => new(((Sequence)offset).Value)));

        var report = await JournalExport.RunAsync(raft.System, target);

        await using var sql = Start(isOnRaft: false, tagMode);
        foreach (var id in ids[..4])
        {
            Assert.Equal(await raft.RecoverAsync(id), await sql.RecoverAsync(id));
            Assert.Equal(await _server.HighestAsync(id) + 1, await (await sql.StartAsync(id)).WriteAsync("next"));
        }

        Assert.Equal(new Bookmark(report.Offsets[offsets[30]]), (await sql.RecoverAsync("events-view"))[^1]);
        Assert.Equal([new Bookmark(report.Offsets[offsets[60]])], await sql.RecoverAsync("snapshot-view"));
        var queries = sql.System.ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);
        foreach (var offset in offsets.Where(static (_, position) => position % 15 == 0))
        {
            var expected = await raft.ToListAsync(raft.Queries.CurrentEventsByTag("y", Offset.Sequence(offset)));
            var actual = await sql.ToListAsync(queries.CurrentEventsByTag("y", Offset.Sequence(report.Offsets[offset])));
            Assert.Equal(expected.Select(ContentOf), actual.Select(ContentOf));
        }

        await AssertRefusedAsync(raft, NoOffsets, "already hold");
    }

    [Fact]
    public async Task Export_without_offsets_is_refused_and_leaves_the_tables_empty()
    {
        await using var raft = Start(isOnRaft: true);
        await (await raft.StartAsync("a")).WriteAsync("event");

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => JournalExport.RunAsync(raft.System, new ExportTarget()));

        Assert.Contains("ExportTarget.Offsets is not set", refusal.Message, Ordinal);
        Assert.Equal(1, (await JournalExport.RunAsync(raft.System, NoOffsets)).Events);
    }

    [Fact]
    public async Task Export_that_would_lose_something_is_refused()
    {
        await using var raft = Start(isOnRaft: true, "Csv");
        await (await raft.StartAsync("adapted")).WriteAsync(new Words("one"));
        await (await raft.StartAsync("split")).WriteAsync(new Tagged("event", ["x;y"]));

        await AssertRefusedAsync(raft, new ExportTarget { Offsets = [1] }, "offset 1 belongs to events that were lost");
        await AssertRefusedAsync(raft, new ExportTarget { Offsets = [long.MaxValue] }, "does not belong");
        await AssertRefusedAsync(raft, NoOffsets, "manifest 'word'");
        await AssertRefusedAsync(raft, NoOffsets with { DropsAdapterManifests = true }, "event 1 of 'split'");
    }

    [Fact]
    public async Task Export_fails_if_an_entity_writes_meanwhile()
    {
        await using var raft = Start(isOnRaft: true);
        await (await raft.StartAsync("a")).WriteAsync("event");
        var late = new Lazy<Task>(() => _server.ApplyAsync(new ImportEvents("late", 0, [], 1)));

        await AssertRefusedAsync(raft, NoOffsets with { Includes = id => late.Value.Wait(-1) && id == "a" }, "has changed");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Application_on_raft_cannot_use_the_sql_read_journal(bool opensItFirst)
    {
        await using var raft = Start(isOnRaft: true);
        var inbox = new MessageInbox(raft);

        // The read journal gives its journal only five seconds to start.
        raft.Plugins.JournalFor("akka.persistence.journal.sql").Tell(new ReplayMessages(1, 1, 1, "a", inbox.Actor));
        await inbox.NextAsync<RecoverySuccess>();
        Action[] steps = [() => RaftPersistence.Get(raft.System), () => OpenSqlQueries(raft)];

        steps[opensItFirst ? 1 : 0]();
        var refusal = Assert.Throws<RaftConfigurationException>(steps[opensItFirst ? 0 : 1]);

        Assert.Contains($"The read journal {SqlReadJournal.Identifier} reads a SQL database", refusal.Message, Ordinal);
    }

    [Fact]
    public async Task Application_on_raft_reads_sql_if_it_says_so()
    {
        await using var raft = Start(isOnRaft: true);
        await (await raft.StartAsync("a")).WriteAsync("event");
        await JournalExport.RunAsync(raft.System, NoOffsets);

        raft.System.Settings.InjectTopLevelFallback($"{SqlReadJournal.Identifier}.allow-beside-raft = on");

        Assert.Equal(["a"], await raft.ToListAsync(OpenSqlQueries(raft).CurrentPersistenceIds()));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _server.DisposeAsync().AsTask();

    public void Dispose() => _directory.Dispose();

    private static SqlReadJournal OpenSqlQueries(Application application) =>
        application.System.ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);

    private static string ContentOf(EventEnvelope envelope) => $"{envelope.PersistenceId} {envelope.SequenceNr} {envelope.Event} "
        + $"{envelope.Timestamp} {string.Join(',', envelope.Tags.Order(StringComparer.Ordinal))}";

    private static async Task AssertRefusedAsync(Application raft, ExportTarget target, string reason)
    {
        var refusal = await Assert.ThrowsAsync<RaftPersistenceException>(() => JournalExport.RunAsync(raft.System, target));
        Assert.Contains(reason, refusal.Message, Ordinal);
    }

    private Application Start(bool isOnRaft, string tagMode = "TagTable")
    {
        var plugin = isOnRaft ? "raft" : "sql";
        var database = $"connection-string = {HoconText.Quote($"Data Source={_directory["sql.db"]};Pooling=False")}"
            + ", provider-name = SQLite.MS";
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = WARNING, loggers = [], stdout-loglevel = OFF }
            akka.persistence {
              journal.plugin = akka.persistence.journal.{{plugin}}
              snapshot-store.plugin = akka.persistence.snapshot-store.{{plugin}}
              journal.raft.event-adapters.words = "{{typeof(WordsAdapter).FullName}}, Raft.Tests"
              journal.raft.event-adapter-bindings { "{{typeof(Words).FullName}}, Raft.Tests" = words }
              journal.sql { {{database}}, tag-write-mode = {{tagMode}} }
              snapshot-store.sql { {{database}} }
              query.journal.sql { {{database}}, tag-read-mode = {{tagMode}}, write-plugin = akka.persistence.journal.sql }
            }
            """).WithFallback(RaftPersistence.Defaults).WithFallback(Akka.Persistence.Sql.SqlPersistence.DefaultConfiguration);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), _server.System.Runtime);
        return new Application(ActorSystem.Create("application", setup));
    }

    private sealed record Bookmark(long Offset);
}
