using Akka.Configuration;
using Akka.Persistence.Query;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Persistence.Migration.SqlJournals;

namespace Raft.Tests.Persistence.Migration;

/// <summary>Tests each phase of an import from two Akka.Persistence.Sql journals.</summary>
public sealed class SqlImportTests : IAsyncLifetime, IDisposable
{
    private static readonly string OpaqueSource = $"""
        akka.actor.serializers.opaque = "{typeof(OpaqueSerializer).FullName}, Raft.Tests"
        {JournalOf(Main)}.serializer = opaque
        {SnapshotsOf(Main)}.serializer = opaque
        """;

    private readonly SqlJournals _sql = new();
    private readonly SingleEntityServer _server = new();
    private readonly List<Application> _applications = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_applications.Select(static application => application.DisposeAsync().AsTask()));
        await _server.DisposeAsync();
    }

    public void Dispose() => _sql.Dispose();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Interrupted_import_of_two_journals_resumes_and_finds_every_entity()
    {
        var application = Start();
        var system = application.System;

        // More than one page of the listing.
        string[] orders = [.. Enumerable.Range(0, 510).Select(static number => $"order-{number}")];
        await WriteAsync(system, Main, [.. orders, "deleted"], 1, "placed");
        await DeleteAsync(system, Main, "deleted", 1);
        await SaveAsync(system, Main, "order-99", 1, "order state");
        await SaveAsync(system, Main, "snapshot-only", 0, "lone state");
        await WriteAsync(system, Sharding, ["/sharding/1"], 1, "started", "stopped");
        await SaveAsync(system, Sharding, "/sharding/1", 2, "shard state");
        await DeleteAsync(system, Sharding, "/sharding/1", 2);

        // Hold the copy at one entity until a periodic report shows the progress up to there, and then cancel it.
        using var interrupt = new CancellationTokenSource();
        var isCopying = false;
        var held = Sources[0].Where(entity => !isCopying || entity != "order-2"
            || interrupt.Token.WaitHandle.WaitOne(EntityGroup.WaitTimeout));
        var cancelling = new Listener(progress =>
        {
            isCopying = progress.Phase == ImportPhase.Copying;
            if (progress is { Phase: ImportPhase.Copying, Events: > 0, Done: > 0 })
            {
                interrupt.Cancel();
            }
        });
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => JournalImport.RunAsync(system, [held, Sources[1]], new() { Progress = cancelling }, interrupt.Token));
        Assert.Equal(0, await _server.HighestAsync("order-99"));

        var reports = new List<ImportProgress>();
        var report = await JournalImport.RunAsync(system, Sources, new() { Progress = new Listener(reports.Add) });

        Assert.Equal((513, 3), (report.Copied + report.Unchanged, report.Snapshots));
        Assert.InRange(report.Events, 1, 509);
        Assert.Equal(
            [
                new(ImportPhase.Listing, 513, 0, 0, 0),
                new(ImportPhase.Copying, 513, 513, report.Events, 3),
                new(ImportPhase.Verifying, 513, 513, report.Events, 3),
                new ImportProgress(ImportPhase.MovingProjections, 0, 0, report.Events, 3),
            ],
            reports.GroupBy(static progress => progress.Phase).Select(static phase => phase.Last()));
        var tagged = await application.ToListAsync(application.Queries.CurrentEventsByTag("order", Offset.NoOffset()));
        Assert.Equal(orders.Order(), tagged.Select(static envelope => envelope.PersistenceId).Order());
        Assert.Equal(["lone state"], await application.RecoverAsync("snapshot-only"));
        Assert.Equal(["shard state"], await application.RecoverAsync("/sharding/1"));
        Assert.Equal((1, 2), (await _server.HighestAsync("deleted"), await _server.HighestAsync("/sharding/1")));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Entity_in_two_sources_is_refused_before_anything_is_copied()
    {
        var application = Start();
        var system = application.System;
        await WriteAsync(system, Main, ["order", "both"], 1, "obsolete");
        await SaveAsync(system, Main, "split", 1, "state");
        await WriteAsync(system, Sharding, ["both", "split"], 1, "first", "second");
        await SaveAsync(system, Sharding, "other", 0, "state");

        await AssertFailsAsync("2 entities have data in two sources", () => JournalImport.RunAsync(system, Sources));
        var sharing = ImportSource.Sql(JournalOf(Sharding), SnapshotsOf(Main));
        await AssertFailsAsync(
            $"one history: 'both' in {JournalOf(Main)} and {JournalOf(Sharding)}.",
            () => JournalImport.RunAsync(system, [Sources[0], sharing]));
        var stored = await _server.System.Group.ReadAsync<EntityPage>(new ReadEntities(0, 1024));
        Assert.Equal(ImportMarker.Entity, Assert.Single(stored.Entities));

        var report = await JournalImport.RunAsync(system, [Sources[0].Where(static entity => entity != "both"), sharing]);

        Assert.Equal((3, 0), (report.Copied, report.Unchanged));
        Assert.Equal(["first", "second"], await application.RecoverAsync("both"));
        Assert.Equal(["state", "second"], await application.RecoverAsync("split"));
    }

    [Theory]
    [InlineData("UPDATE journal SET sequence_number = 3 WHERE sequence_number = 2", "is 3 in the source but 2 in the target")]
    [InlineData("UPDATE journal SET created = 1 WHERE sequence_number = 2", "event 2 is missing or different")]
    [InlineData("UPDATE tags SET tag = 'other' WHERE sequence_nr = 1", "event 1 is missing or different")]
    [InlineData("UPDATE journal SET message = (SELECT max(message) FROM journal)", "event 2 is missing or different")]
    [InlineData("UPDATE snapshot SET sequence_number = 2", "snapshot 2 is missing or different")]
    [Trait("Category", LongTest.Category)]
    public async Task Source_that_changes_after_the_copy_fails_verification(string change, string difference)
    {
        var system = Start().System;
        await WriteAsync(system, Main, ["order"], 1, "placed", "paid");
        await SaveAsync(system, Main, "order", 1, "state");
        var changing = new Listener(progress => _sql.Execute(Main, progress.Phase == ImportPhase.Verifying ? change : ";"));

        await AssertFailsAsync(difference, () => JournalImport.RunAsync(system, [Sources[0]], new() { Progress = changing }));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Payloads_and_tags_are_copied_as_they_are_stored()
    {
        var application = Start($"""
            {OpaqueSource}
            {RaftPersistence.JournalPlugin}.serializer = json
            {RaftPersistence.SnapshotPlugin}.serializer = json
            """);
        await WriteAsync(application.System, Main, ["order"], 1, "placed", new Opaque(1));
        await SaveAsync(application.System, Main, "order", 1, new Opaque(1));
        _sql.Execute(Main, "UPDATE tags SET tag = 'eu;west'; UPDATE journal SET message = x'0107'");

        await JournalImport.RunAsync(application.System, [Sources[0]]);

        var copy = (await _server.EventsAsync())[1].Data;
        Assert.Equal((7003, "0107", "eu;west"), (copy.Serializer, Convert.ToHexString(copy.Payload.Span), copy.Tags.Single()));
        Assert.Equal(2, (await application.RecoverAsync("order")).OfType<Opaque>().Count());
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Serializer_that_only_the_source_uses_is_refused()
    {
        var refusal = await Assert.ThrowsAsync<ArgumentException>(
            () => JournalImport.RunAsync(Start(OpaqueSource).System, [Sources[0]]));

        Assert.Contains($"Set {RaftPersistence.JournalPlugin}.serializer = opaque", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Row_without_a_serializer_ID_is_copied_and_one_with_an_unknown_ID_fails_verification()
    {
        var application = Start();
        var source = ImportSource.Sql(JournalOf(Main), null);
        await WriteAsync(application.System, Main, ["legacy", "unknown"], 1, "placed");
        _sql.Execute(Main, "UPDATE journal SET manifest = 'System.String', identifier = iif(persistence_id = 'legacy', NULL, 7)");

        await AssertFailsAsync("stopped at 'unknown'", () => JournalImport.RunAsync(application.System, [source]));

        await JournalImport.RunAsync(application.System, [source.Where(static entity => entity == "legacy")]);
        Assert.Equal(["placed"], await application.RecoverAsync("legacy"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Entity_that_moved_to_another_node_and_back_is_refused_until_its_events_are_allowed()
    {
        var application = Start();
        await WriteAsync(application.System, Main, ["moved", "covered"], 1, "here", "there", "back");
        await SaveAsync(application.System, Main, "covered", 1, "state");
        _sql.Execute(Main, "UPDATE journal SET writer_uuid = 'other node' WHERE sequence_number = 2");

        await AssertFailsAsync(
            "acknowledged events: 'moved'.",
            () => JournalImport.RunAsync(application.System, [Sources[0]], new() { AllowStaleData = true }));
        var report = await JournalImport.RunAsync(application.System, [Sources[0]], new() { AllowRevivedEvents = true });

        Assert.Equal(1, report.Revived);
        Assert.Equal(["here", "there", "back"], await application.RecoverAsync("moved"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Run_after_the_application_has_written_copies_no_events_unless_it_is_allowed()
    {
        var application = Start();
        ImportSource[] sources = [ImportSource.Sql(JournalOf(Main), null)];
        await WriteAsync(application.System, Main, ["early"], 1, "placed");
        await JournalImport.RunAsync(application.System, sources);
        await (await application.StartAsync("new")).WriteAsync("placed");
        await WriteAsync(application.System, Main, ["late"], 1, "placed");

        await AssertFailsAsync("before the application wrote", () => JournalImport.RunAsync(application.System, sources));

        var report = await JournalImport.RunAsync(application.System, sources, new() { AllowOverlappingOffsets = true });
        Assert.Equal(1, report.Events);
    }

    [Fact]
    public void Event_of_the_durable_queue_is_refused_without_its_serializer()
    {
        var serializer = new EntityPayloadSerializer(Start().System);
        var sent = new Akka.Delivery.DurableProducerQueue.MessageSent<string>(1, "message", false, "qualifier", 0);

        Assert.Contains("Akka.Cluster", Assert.Throws<RaftPersistenceException>(() => serializer.Write(sent)).Message);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task CopyOnly_run_leaves_projections_and_the_final_run_refuses_later_deletions_unless_they_are_allowed()
    {
        var application = Start();
        var system = application.System;
        await WriteAsync(system, Main, ["shortened", "emptied", "kept"], 1, "placed", "paid");
        await SaveAsync(system, Main, "forgotten", 0, "state");
        await WriteAsync(system, Main, ["forgotten"], 1, "placed");
        await SaveAsync(system, Main, "projection", 0, new Checkpoint(7));
        ImportSource[] sources = [WithProjection(Sources[0], "projection")];

        await JournalImport.RunAsync(system, sources, new() { CopyOnly = true });
        await DeleteAsync(system, Main, "shortened", 1);
        await DeleteAsync(system, Main, "emptied", 2);
        _sql.Execute(Main, "DELETE FROM snapshot WHERE persistence_id = 'forgotten'");

        await AssertFailsAsync(
            "3 entities have events or snapshots that the source deleted",
            () => JournalImport.RunAsync(system, [Sources[0]], new() { AllowRevivedEvents = true }));
        Assert.Equal(3, (await JournalImport.RunAsync(system, [Sources[0]], new() { AllowStaleData = true })).Stale);
        Assert.Equal([new Checkpoint(7)], await application.RecoverAsync("projection"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task No_projection_is_moved_while_one_has_unread_events()
    {
        var application = Start();
        var system = application.System;
        await WriteAsync(system, Main, ["order"], 1, "placed");
        await WriteAsync(system, Main, ["audit"], 1, "checked");
        await WriteAsync(system, Main, ["current"], 1, new Checkpoint(2));
        await SaveAsync(system, Main, "lagging", 0, new Checkpoint(1));
        var first = WithProjection(Sources[0], "current");

        await AssertFailsAsync(
            "'lagging' over: at offset 1 it has not read event 1 of 'audit'",
            () => JournalImport.RunAsync(system, [WithProjection(first, "lagging")]));
        Assert.Equal(1, await _server.HighestAsync("current"));

        var report = await JournalImport.RunAsync(
            system, [WithProjection(first, "lagging", static entity => entity != "audit")]);

        var moved = new Checkpoint(((Sequence)report.LastOffset).Value);
        Assert.Equal([new Checkpoint(2), moved], await application.RecoverAsync("current"));
        Assert.Equal([moved], await application.RecoverAsync("lagging"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Concurrent_runs_store_each_event_snapshot_and_offset_once()
    {
        var application = Start();
        var (system, large) = (application.System, new string('s', 400_000));
        await WriteAsync(system, Main, ["a", "b", "c"], 1, "placed", "paid");
        await SaveAsync(system, Main, "a", 1, large);
        await WriteAsync(system, Main, ["projection"], 1, new Checkpoint(6));

        // Start each phase together, so that the runs collide.
        using var barrier = new Barrier(3);
        var reports = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(() =>
        {
            var started = new HashSet<ImportPhase>();
            var together = new Listener(progress =>
                Assert.True(!started.Add(progress.Phase) || barrier.SignalAndWait(EntityGroup.WaitTimeout)));
            return JournalImport.RunAsync(system, [WithProjection(Sources[0], "projection")], new() { Progress = together });
        })));

        var end = Assert.IsType<Sequence>(Assert.Single(reports.Select(static report => report.LastOffset).Distinct()));
        Assert.Equal(8, (await _server.EventsAsync()).Length);
        Assert.Equal([large, "paid"], await application.RecoverAsync("a"));
        Assert.Equal([new Checkpoint(6), new Checkpoint(end.Value)], await application.RecoverAsync("projection"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Legacy_table_mapping_is_listed_with_its_metadata_table_and_tag_column()
    {
        var application = Start($$"""
            {{JournalOf(Main)}} { table-mapping = sqlite, delete-compatibility-mode = on, tag-write-mode = Csv }
            {{SnapshotsOf(Main)}}.table-mapping = sqlite
            """);
        await WriteAsync(application.System, Main, ["order"], 1, "placed");
        await SaveAsync(application.System, Main, "snapshot-only", 0, "state");
        _sql.Execute(Main, "INSERT INTO journal_metadata (persistence_id, sequence_nr) VALUES ('deleted', 7)");

        var report = await JournalImport.RunAsync(application.System, [Sources[0]]);

        Assert.Equal((3, 7), (report.Copied, await _server.HighestAsync("deleted")));
        Assert.Single(await application.ToListAsync(application.Queries.CurrentEventsByTag("order", Offset.NoOffset())));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Import_that_moves_a_projection_writes_nothing_to_the_source()
    {
        var application = Start();
        await WriteAsync(application.System, Main, ["order"], 1, "placed");
        await SaveAsync(application.System, Main, "projection", 0, new Checkpoint(1));
        var triggers =
            from table in new[] { "journal", "tags", "snapshot" }
            from write in new[] { "INSERT", "UPDATE", "DELETE" }
            select $"CREATE TRIGGER {table}_{write} BEFORE {write} ON {table} BEGIN SELECT RAISE(ABORT, 'read-only'); END;";
        _sql.Execute(Main, string.Concat(triggers));

        var report = await JournalImport.RunAsync(application.System, [WithProjection(Sources[0], "projection")]);

        Assert.Equal([new Checkpoint(((Sequence)report.LastOffset).Value)], await application.RecoverAsync("projection"));
    }

    [Fact]
    public async Task Misconfigured_source_is_refused_instead_of_being_imported_as_empty()
    {
        var system = Start($"{SnapshotsOf(Sharding)}.connection-string = \"\"").System;

        await AssertFailsAsync($"list the entities of {JournalOf(Main)}", () => JournalImport.RunAsync(system, [Sources[0]]));
        foreach (var (source, problem) in new[]
        {
            (ImportSource.Sql("misspelled", null), "misspelled.class is ''"),
            (ImportSource.Sql(JournalOf(Main), JournalOf(Main)), "not a loadable type in Akka.Persistence.Sql.Snapshot"),
            (Sources[1], "sharding.connection-string is empty"),
        })
        {
            var refusal = await Assert.ThrowsAsync<ArgumentException>(() => JournalImport.RunAsync(system, [source]));
            Assert.Contains(problem, refusal.Message, StringComparison.Ordinal);
        }
    }

    private static ImportSource WithProjection(ImportSource source, string id, Func<string, bool>? handles = null) =>
        source.WithProjection<Checkpoint>(
            id,
            "order",
            static stored => Offset.Sequence(stored.Position),
            static (_, offset) => new(((Sequence)offset).Value),
            handles);

    private static async Task AssertFailsAsync(string text, Func<Task> import) => Assert.Contains(
        text, (await Assert.ThrowsAsync<RaftPersistenceException>(import)).Message, StringComparison.Ordinal);

    private Application Start(string hocon = "")
    {
        var config = ConfigurationFactory.ParseString($"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\n{hocon}")
            .WithFallback(RaftPersistence.Defaults)
            .WithFallback(_sql.Config);
        var setup = BootstrapSetup.Create().WithConfig(config).And(_server.System.Runtime);
        _applications.Add(new Application(ActorSystem.Create("shop", setup)));
        return _applications[^1];
    }

    private sealed record Checkpoint(long Position);

    private sealed class Listener(Action<ImportProgress> report) : IProgress<ImportProgress>
    {
        public void Report(ImportProgress value) => report(value);
    }

    /// <summary>A type that JSON can write but not read, because the constructor's argument is not a property.</summary>
    private sealed class Opaque
    {
        public Opaque(int secret) => ArgumentOutOfRangeException.ThrowIfZero(secret);
    }

    private sealed class OpaqueSerializer(ExtendedActorSystem system) : Akka.Serialization.Serializer(system)
    {
        public override int Identifier => 7003;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj) => [1];

        public override object FromBinary(byte[] bytes, Type type) => new Opaque(bytes[0]);
    }
}
