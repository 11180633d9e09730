using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Query;
using Microsoft.Data.Sqlite;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;

namespace Raft.Tests.Persistence.Migration;

/// <summary>Tests importing from a real Akka.Persistence.Sql journal on SQLite.</summary>
public sealed class JournalImportTests
{
    private const string Journal = "akka.persistence.journal.sql";
    private const string Snapshots = "akka.persistence.snapshot-store.sql";

    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(90);
    private static readonly DateTime SnapshotTime = new(2020, 1, 2, 3, 4, 5, DateTimeKind.Utc);
    private static readonly long[] NumbersWithGaps =
        [.. Enumerable.Range(1, 520).Select(static number => number + (number / 100L))];

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Import_resumes_after_a_failure_and_skips_entities_that_have_written_to_the_target()
    {
        await using var server = new SingleEntityServer();
        await using var database = new SqliteConnection($"Data Source={server.Directory["source.db"]};Pooling=False");
        using var system = StartApplication(server, database.ConnectionString);
        await SeedSourceAsync(system);
        await database.OpenAsync();
        using var setTimestamps = new SqliteCommand(
            "UPDATE journal SET created = sequence_number, manifest = 'System.String'", database);
        await setTimestamps.ExecuteNonQueryAsync();
        await server.ApplyAsync(Replica.Append("taken", 0, 1));
        var firstOffset = (await server.EventsAsync())[0].Position;
        var lastImported = Offset.Sequence(firstOffset + 518);
        var (source, options) = (ImportSource.Sql(), new ImportOptions());

        // One entity wrote events before the import, so the group's offsets overlap the source's.
        var overlap = await Assert.ThrowsAsync<RaftPersistenceException>(() => JournalImport.RunAsync(system, [source]));
        Assert.Contains(nameof(options.AllowOverlappingOffsets), overlap.Message, StringComparison.Ordinal);
        options = options with { AllowOverlappingOffsets = true };
        var adapted = await Assert.ThrowsAsync<ArgumentException>(
            () => JournalImport.RunAsync(system, [ImportSource.Sql("adapted", null)], options));
        Assert.Contains("adapted.event-adapter-bindings", adapted.Message, StringComparison.Ordinal);

        // The last event's tags are too long, so the first run fails partway through that entity.
        using var corruptTags = new SqliteCommand(
            "UPDATE tags SET tag = hex(zeroblob(512)) || tag WHERE sequence_nr = 525", database);
        using var repairTags = new SqliteCommand("UPDATE tags SET tag = ltrim(tag, '0')", database);
        await corruptTags.ExecuteNonQueryAsync();
        var failure = await Assert.ThrowsAsync<RaftPersistenceException>(
            () => JournalImport.RunAsync(system, [source.Where(static entity => entity == "long")], options));
        Assert.Contains("'long'", failure.Message, StringComparison.Ordinal);
        await repairTags.ExecuteNonQueryAsync();

        // The entity's two snapshots were imported before its events.
        var missing = 525 - await server.HighestAsync("long");
        Assert.InRange(missing, 1, 18);
        var others = source.Where(static entity => entity != "taken");
        Assert.Equal(
            new ImportReport(3, 0, 0, 0, missing, 1, lastImported),
            await JournalImport.RunAsync(system, [others], options));
        var conflict = await Assert.ThrowsAsync<RaftPersistenceException>(
            () => JournalImport.RunAsync(system, [source], options));
        Assert.True(conflict.IsConflict);
        Assert.Contains("diverged: 'taken'.", conflict.Message, StringComparison.Ordinal);
        await AssertCopiedAsync(server, new EntityPayloadSerializer(system));

        await server.ApplyAsync(Replica.Append("long", 525, 1));
        await new SnapshotClient(server.System.Group).DeleteAsync("long", SnapshotRange.All);
        Assert.Equal(
            new ImportReport(0, 2, 1, 0, 0, 0, lastImported), await JournalImport.RunAsync(system, [others], options));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Import_through_a_read_journal_adds_the_given_entities_and_rejects_old_offsets()
    {
        await using var server = new SingleEntityServer();
        await using var database = new SqliteConnection($"Data Source={server.Directory["source.db"]};Pooling=False");
        using var system = StartApplication(server, database.ConnectionString);
        await SeedSourceAsync(system);
        system.Settings.InjectTopLevelFallback(RaftPersistence.Defaults);
        var source = PersistenceQuery.Get(system).ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);

        var report = await JournalImport.RunAsync(
            system, [ImportSource.Journal(Journal, null, source, ["deleted", "long"])]);

        Assert.Equal((3, 0, 3), (report.Copied, report.Unchanged, await server.HighestAsync("deleted")));
        var application = new Application(system);
        var refusal = await Assert.ThrowsAsync<RaftPersistenceException>(
            () => application.ToListAsync(application.Queries.CurrentAllEvents(Offset.Sequence(10))));
        Assert.Contains("the journal that was imported", refusal.Message, StringComparison.Ordinal);
        var firstOffset = (await server.EventsAsync())[0].Position;
        Assert.InRange(firstOffset, 1_000_000_000_000_000, 2_000_000_000_000_000);
        Assert.Equal(Offset.Sequence(firstOffset + report.Events - 1), report.LastOffset);
        Assert.Empty(await application.ToListAsync(application.Queries.CurrentAllEvents(report.LastOffset)));
    }

    private static async Task AssertCopiedAsync(SingleEntityServer server, EntityPayloadSerializer payloads)
    {
        Assert.Equal(
            NumbersWithGaps[2..].Select(
                static number => $"long {number} event {number} System.String {number} all+t{number % 2}"),
            from stored in (await server.EventsAsync())[1..]
            let read = payloads.Read(stored)
            let tags = string.Join('+', stored.Data.Tags)
            select $"{read.PersistenceId} {read.SequenceNr} {read.Payload} {read.Manifest} {read.Timestamp} {tags}");
        Assert.Equal((3, 1), (await server.HighestAsync("deleted"), await server.HighestAsync("taken")));
        foreach (var (entity, number) in new[] { ("long", 2), ("long", 400), ("snapshot", 0) })
        {
            var range = SnapshotRange.All with { MaxNumber = number };
            var (header, bytes) = Assert.NotNull(await new SnapshotClient(server.System.Group).LoadAsync(entity, range));
            Assert.Equal((number, SnapshotTime.Ticks), (header.Number, header.Timestamp));
            Assert.Equal(new string('s', 30 * number), payloads.Read(header.Serializer, header.Manifest, bytes));
        }
    }

    private static ActorSystem StartApplication(SingleEntityServer server, string connection)
    {
        var source = $$"""
            { connection-string = {{HoconText.Quote(connection)}}, provider-name = SQLite.MS, circuit-breaker.call-timeout = 80s }
            """;
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            adapted {{source}}
            adapted.class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
            adapted.event-adapter-bindings { "System.String" = tagger }
            akka.persistence.journal.plugin = "{{Journal}}"
            {{Journal}} {{source}}
            {{Snapshots}} {{source}}
            {{SqlReadJournal.Identifier}} {{source}}
            """);
        return ActorSystem.Create(
            "import",
            BootstrapSetup.Create().WithConfig(config.WithFallback(SqlPersistence.DefaultConfiguration))
                .And(server.System.Runtime));
    }

    private static async Task SeedSourceAsync(ActorSystem system)
    {
        var persistence = Akka.Persistence.Persistence.Instance.Apply(system);
        var journal = persistence.JournalFor(Journal);
        (string, long[], long)[] histories = [("long", NumbersWithGaps, 2), ("deleted", [1, 2, 3], 3), ("taken", [1, 2], 1)];
        foreach (var (entity, numbers, deleted) in histories)
        {
            var write = new AtomicWrite([.. numbers.Select(number => new Persistent(
                new Tagged($"event {number}", ["all", $"t{number % 2}"]), number, entity))]);
            await journal.Ask<WriteMessagesSuccessful>(replyTo => new WriteMessages([write], replyTo, 1), AskTimeout, default);
            await journal.Ask<DeleteMessagesSuccess>(
                replyTo => new DeleteMessagesTo(entity, deleted, replyTo), AskTimeout, default);
        }

        foreach (var (entity, number) in new[] { ("long", 2), ("long", 400), ("snapshot", 0), ("taken", 2) })
        {
            var save = new SaveSnapshot(new SnapshotMetadata(entity, number, SnapshotTime), new string('s', 30 * number));
            await persistence.SnapshotStoreFor(Snapshots).Ask<SaveSnapshotSuccess>(save, AskTimeout);
        }
    }
}
