using Akka.Persistence.Query;
using Raft.Persistence;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Migration;

/// <summary>Tests an import whose source is another Raft group.</summary>
public sealed class GroupImportTests : IAsyncLifetime, IDisposable
{
    private const string Tag = "copied";

    private readonly EntityGroup _source = new(1, string.Empty);
    private readonly EntityGroup _target = new(1, string.Empty);

    public Task InitializeAsync() => Task.WhenAll(_source.InitializeAsync(), _target.InitializeAsync());

    public Task DisposeAsync() => Task.WhenAll(_source.DisposeAsync(), _target.DisposeAsync());

    public void Dispose()
    {
        _source.Dispose();
        _target.Dispose();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Source_without_entities_is_refused_and_leaves_the_target_ready_for_the_right_one()
    {
        var refused = await Assert.ThrowsAsync<RaftPersistenceException>(() => CopyAsync());
        Assert.Contains("has no entities", refused.Message, StringComparison.Ordinal);

        await (await _source.Application.StartAsync("late")).WriteAsync("event");
        Assert.Equal(1, (await CopyAsync()).Copied);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Entities_are_copied_from_another_group_without_the_applications_serializers()
    {
        var source = _source.Application;
        var target = _target.Application;
        string[] ids = ["shortened", "long", "plain"];
        foreach (var id in ids)
        {
            await (await source.StartAsync(id)).WriteAsync(new Words(Tag), new Words(Tag), new Words(Tag));
        }

        var shortened = await source.StartAsync("shortened");
        await shortened.SaveAsync(new string('s', 10_000));
        await shortened.DeleteAsync(3);
        await (await source.StartAsync("long")).WriteAsync([.. Enumerable.Repeat(new string('e', 1000), 20)]);

        var report = await CopyAsync();
        var repeatedReport = await CopyAsync();

        Assert.Equal((3L, 26L, 1L), (report.Copied, report.Events, report.Snapshots));
        Assert.Equal((3L, report.LastOffset), (repeatedReport.Unchanged, repeatedReport.LastOffset));
        Assert.Empty(await target.ToListAsync(target.Queries.CurrentAllEvents(report.LastOffset)));
        foreach (var id in ids)
        {
            Assert.Equal(await source.RecoverAsync(id), await target.RecoverAsync(id));
        }

        Assert.Equal(6, (await target.ToListAsync(target.Queries.CurrentEventsByTag(Tag, Offset.NoOffset()))).Count);
        Assert.Equal(4, await (await target.StartAsync("shortened")).WriteAsync("next"));
    }

    // The actor system has none of the application's settings.
    private async Task<ImportReport> CopyAsync()
    {
        var quiet = BootstrapSetup.Create().WithConfig("akka { loglevel = OFF, stdout-loglevel = OFF }");
        using var system = ActorSystem.Create("copy", quiet.And(_target[0].Runtime));
        return await JournalImport.RunAsync(system, [ImportSource.Raft(_source[0])]);
    }
}
