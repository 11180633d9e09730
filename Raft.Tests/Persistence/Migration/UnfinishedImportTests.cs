using Akka.Persistence;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;

namespace Raft.Tests.Persistence.Migration;

/// <summary>Tests that no entity recovers during a group's first import, and that later imports block none.</summary>
[Trait("Category", LongTest.Category)]
public sealed class UnfinishedImportTests : IAsyncLifetime, IAsyncDisposable
{
    private static readonly ImportOptions CopyOnly = new() { CopyOnly = true };

    private readonly SingleEntityServer _source = new();
    private readonly SingleEntityServer _target = new();
    private readonly Application _old;
    private readonly Application _application;

    public UnfinishedImportTests()
    {
        _old = new Application(_source.System);
        _application = new Application(_target.System);
    }

    public async Task InitializeAsync() => await (await _old.StartAsync("order")).WriteAsync("placed");

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _old.DisposeAsync();
        await _application.DisposeAsync();
        await _source.DisposeAsync();
        await _target.DisposeAsync();
    }

    [Fact]
    public async Task Entity_is_refused_after_a_CopyOnly_run_until_the_final_run_has_finished()
    {
        await ImportAsync(CopyOnly);
        await (await _old.StartAsync("order")).WriteAsync("paid");
        await AssertRefusedAsync();

        await ImportAsync(new());

        Assert.Equal(["placed", "paid"], await _application.RecoverAsync("order"));
        Assert.Equal(["order"], await _application.ToListAsync(_application.Queries.CurrentPersistenceIds()));
    }

    [Theory]
    [InlineData(ImportPhase.Copying)]
    [InlineData(ImportPhase.Verifying)]
    [InlineData(ImportPhase.MovingProjections)]
    public async Task Interrupted_import_refuses_recoveries_and_the_write_of_an_entity_that_started_earlier(ImportPhase phase)
    {
        var early = new MessageInbox(_application);
        var journal = _application.Plugins.JournalFor(null);
        journal.Tell(new ReplayMessages(1, 9, 9, "early", early.Actor));
        await early.NextAsync<RecoverySuccess>();

        await Assert.ThrowsAsync<OperationCanceledException>(() => ImportAsync(new() { Progress = new Interruption(phase) }));

        await AssertRefusedAsync();
        journal.Tell(new WriteMessages([new AtomicWrite(new Persistent("event", 1, "early"))], early.Actor, 1));
        await early.NextAsync<WriteMessagesFailed>();
        Assert.Equal(0, await _target.HighestAsync("early"));
    }

    [Fact]
    public async Task Run_that_ended_before_it_stored_the_marker_counts_as_unfinished()
    {
        await _target.ApplyAsync(new StartImport(1));
        await AssertRefusedAsync();

        await ImportAsync(CopyOnly);
        await AssertRefusedAsync();
    }

    [Fact]
    public async Task First_import_into_a_group_with_data_refuses_entities_too()
    {
        await _target.ApplyAsync(Replica.Append("own", 0, 1));

        await ImportAsync(CopyOnly with { AllowOverlappingOffsets = true });

        await AssertRefusedAsync();
    }

    [Fact]
    public async Task Later_run_does_not_block_a_group_that_has_finished_an_import()
    {
        await ImportAsync(new());
        await (await _old.StartAsync("late")).WriteAsync("placed");

        await ImportAsync(CopyOnly);
        await _target.ApplyAsync(ImportMarker.Begin);

        Assert.Equal(["placed"], await _application.RecoverAsync("order"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Later_run_does_not_block_a_group_that_was_imported_without_a_marker(bool hadData)
    {
        // These are the commands of an import by 0.4.0.
        await _target.ApplyAsync(hadData ? Replica.Append("own", 0, 1) : new StartImport(1));
        await _target.ApplyAsync(new ImportEvents("order", 0, [.. await _source.EventsAsync()], 1));

        await ImportAsync(CopyOnly with { AllowOverlappingOffsets = hadData });

        Assert.Equal(["placed"], await _application.RecoverAsync("order"));
    }

    private Task<ImportReport> ImportAsync(ImportOptions options) =>
        JournalImport.RunAsync(_application.System, [ImportSource.Raft(RaftPersistence.Get(_old.System))], options);

    private async Task AssertRefusedAsync()
    {
        var actor = new MessageInbox(_application);
        _application.Plugins.SnapshotStoreFor(null)
            .Tell(new LoadSnapshot("order", SnapshotSelectionCriteria.Latest, 9), actor.Actor);
        var load = await actor.NextAsync<LoadSnapshotFailed>();
        _application.Plugins.JournalFor(null).Tell(new ReplayMessages(1, 9, 9, "order", actor.Actor));
        var replay = await actor.NextAsync<ReplayMessagesFailure>();
        Assert.All(
            [load.Cause, replay.Cause],
            static cause => Assert.Contains("finish without CopyOnly", cause.Message, StringComparison.Ordinal));
    }

    private sealed class Interruption(ImportPhase phase) : IProgress<ImportProgress>
    {
        public void Report(ImportProgress value)
        {
            if (value.Phase == phase)
            {
                throw new OperationCanceledException();
            }
        }
    }
}
