using System.Collections.Concurrent;
using System.Text.Json;
using Akka.Configuration;
using Akka.Persistence.Query;
using Raft.Backups;
using Raft.Partitions;
using Raft.Partitions.Model;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Migration;

namespace Raft.Tests.Persistence;

/// <summary>A fixture with three partitions on one server. The 1,024 key slots do not divide evenly by three.</summary>
public sealed class ThreePartitions : IAsyncLifetime, IDisposable
{
    public const string Settings = "partitions.interval = 100ms";

    public EntityGroup Group { get; } = new(1, Settings, partitions: 3);

    public Task InitializeAsync() => Group.InitializeAsync();

    public Task DisposeAsync() => Group.DisposeAsync();

    public void Dispose() => Group.Dispose();
}

/// <summary>Tests entities, queries, backups and copies with <c>AddPersistence(partitions: …)</c>.</summary>
public sealed class PartitionedEntitiesTests(ThreePartitions partitions) : IClassFixture<ThreePartitions>
{
    private readonly EntityGroup _group = partitions.Group;
    private readonly Application _application = partitions.Group.Application;

    [Fact]
    public void Slot_ranges_cover_all_slots_and_agree_with_the_slot_to_partition_lookup()
    {
        foreach (var count in Enumerable.Range(1, PartitionMap.MaxPartitions))
        {
            var assignments =
                from position in Enumerable.Range(0, count)
                let slots = SlotRange.Of(position, count)
                from slot in Enumerable.Range(slots.First, slots.Count)
                select (slot, position);
            Assert.True(
                assignments.SequenceEqual(Enumerable.Range(0, 1024).Select(slot => (slot, SlotRange.PositionOf(slot, count)))));
        }
    }

    [Fact]
    public async Task Entity_is_stored_only_in_the_partition_that_owns_its_slot()
    {
        // This persistence id hashes to key slot 982, which the third partition owns.
        var apples = await _application.StartAsync("apples");
        await apples.WriteAsync("a", "b");
        await apples.SaveAsync(new string('s', 10_000));
        await apples.WriteAsync("c");
        await apples.DeleteAsync(2);

        await using var other = new Application(_group.ClientConfig);
        Assert.Equal([new string('s', 10_000), "c"], await other.RecoverAsync("apples"));
        var states = await Task.WhenAll(
            _group[0].Groups.All.Select(static one => one.ReadAsync<EntityState>(new ReadEntity("apples"))));
        Assert.Equal([(0, 0), (0, 0), (3, 2)], states.Select(static state => ((int)state.Highest, (int)state.DeletedTo)));

        await (await other.StartAsync("apples")).WriteAsync("d");
        Assert.True((await apples.ExpectFailedWriteAsync("late")).IsConflict);
    }

    [Fact]
    public async Task Projection_resumed_from_any_offset_sees_each_event_once()
    {
        var (tag, seen) = (Application.NewId(), new ConcurrentQueue<EventEnvelope>());
        var query = _application.Queries.EventsByTag(tag, Offset.NoOffset());
        _ = query.RunForeach(seen.Enqueue, _application.System);
        var ids = await WriteAsync(_application, tag);
        await Poll.UntilAsync(() => seen.Count >= 3 * ids.Length);

        var all = seen.ToArray();
        Assert.Equal(ids.Order(), all.Select(static one => one.PersistenceId).Distinct().Order());
        Assert.All(
            all.GroupBy(static one => one.PersistenceId, static one => (int)one.SequenceNr),
            static numbers => Assert.Equal([1, 2, 3], numbers));
        for (var position = 0; position < all.Length; position++)
        {
            var offset = RaftOffset.Parse($"{all[position].Offset}");
            var remaining = await _application.ToListAsync(_application.Queries.CurrentEventsByTag(tag, offset));
            Assert.Equal(all[(position + 1)..].Select(NameOf).Order(), remaining.Select(NameOf).Order());
            Assert.All(remaining, later => Assert.True(later.Offset.CompareTo(offset) > 0));
        }

        var perPartition = await Task.WhenAll(_application.Queries.ByPartition()
            .Select(one => _application.ToListAsync(one.CurrentEventsByTag(tag, Offset.NoOffset()))));
        Assert.Equal(all.Select(NameOf).Order(), perPartition.SelectMany(static events => events).Select(NameOf).Order());
        Assert.Equal(
            ((RaftOffset)all[^1].Offset).Positions, perPartition.Select(static events => ((Sequence)events[^1].Offset).Value));
        Assert.Superset(
            ids.ToHashSet(), (await _application.ToListAsync(_application.Queries.CurrentPersistenceIds())).ToHashSet());
        Assert.Equal(3, (await _application.ToListAsync(_application.Queries.CurrentEventsByPersistenceId(ids[0], 0, 9))).Count);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Query_fails_on_an_event_that_cannot_be_deserialized()
    {
        await using var group = await StartAsync(partitions: 3);
        await (await group.Application.StartAsync("one")).WriteAsync(Named.Unreadable);

        await Assert.ThrowsAsync<RaftPersistenceException>(
            () => group.Application.ToListAsync(group.Application.Queries.CurrentAllEvents(Offset.NoOffset())));
    }

    [Fact]
    public void Offset_from_another_journal_is_rejected()
    {
        Offset[] offsets = [Offset.Sequence(1), Offset.FromEnd(1), new RaftOffset([1, 2])];

        Assert.All(offsets, offset => Assert.Contains(
            "is not valid for 3 partitions",
            Assert.Throws<ArgumentException>(() => _application.Queries.AllEvents(offset)).Message));
        Assert.All(["", "1,", "-1", "1, 2"], static text => Assert.Throws<FormatException>(() => RaftOffset.Parse(text)));
    }

    [Fact]
    public async Task RaftOffset_round_trips_as_an_event_and_as_JSON()
    {
        var (id, offset) = (Application.NewId(), new RaftOffset([1, 0, long.MaxValue]));
        await (await _application.StartAsync(id)).WriteAsync(offset);

        Assert.Equal([RaftOffset.Parse($"1,0,{long.MaxValue}")], await _application.RecoverAsync(id));
        Assert.Equal(offset, JsonSerializer.Deserialize<RaftOffset>(JsonSerializer.Serialize(offset)));
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(0)]
    [InlineData(4)]
    public async Task Client_with_a_different_partition_count_cannot_write_to_any_partition(int count)
    {
        await using var mismatchedClient = EntityProcess.Start($"{_group.ClientConfig}\ntest.partitions = {count}");
        var write = new AppendEvents([new EntityWrite("pears", "writer", 0, [new EventData(1, 0, 1, "", "", new byte[1], [])])]);

        await Task.WhenAll(mismatchedClient.Groups.All.Select(group => Assert.ThrowsAsync<RaftPersistenceException>(
            () => group.ApplyAsync<EventsAppended>(write, group.Now + TimeSpan.FromSeconds(1)))));

        Assert.DoesNotContain("pears", await _application.ToListAsync(_application.Queries.CurrentPersistenceIds()));
    }

    /// <summary>
    /// If the servers formed one group, both would acknowledge events that only the unpartitioned server stores.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Servers_with_different_partition_counts_do_not_form_a_group()
    {
        using var group = new EntityGroup(2, string.Empty);
        await using var plain = EntityProcess.Start(group.ConfigOf(0));
        await using var partitioned = EntityProcess.Start(WithPartitions(2, group.ConfigOf(1)));

        var errors = await Task.WhenAll(new[] { plain, partitioned }.Select(static server => Record.ExceptionAsync(
            () => server.Client.RequestAsync<Applied>(new Apply(new byte[1]), TimeSpan.FromSeconds(5)))));

        Assert.All(errors, static error => Assert.IsType<RaftRequestException>(error));
    }

    [Fact]
    public async Task Entity_partitions_cannot_be_split_or_merged()
    {
        var split = await Assert.ThrowsAsync<RaftRequestException>(() => _group[0].Partitions!.SplitAsync(1));
        var merge = await Assert.ThrowsAsync<RaftRequestException>(() => _group[0].Partitions!.MergeAsync(1, 2));

        Assert.All([split, merge], static refusal => Assert.Contains("these partitions are fixed", refusal.Message));
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(0, 2)]
    [InlineData(2, 0)]
    [InlineData(2, 3)]
    public async Task Server_refuses_to_start_if_its_data_has_a_different_partition_count(int before, int now)
    {
        await using var group = await StartAsync(before);
        await (await group.Application.StartAsync("one")).WriteAsync("kept");
        await group[0].DisposeAsync();

        var refusal = Assert.Throws<RaftConfigurationException>(
            () => EntityProcess.Start(WithPartitions(now, group.ConfigOf(0))));
        Assert.Contains($"AddPersistence(partitions: {before}), but the number is now {now}", refusal.Message);

        group.Start(0);
        await using var restarted = new Application(group[0]);
        Assert.Equal(["kept"], await restarted.RecoverAsync("one"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Restore_requires_the_same_number_of_empty_partitions_and_preserves_offsets()
    {
        var ids = await WriteAsync(_application, "archived");
        using var directory = new TemporaryDirectory();
        var file = directory["backup.raftbackup"];
        var written = await _group[0].Runtime.Backups.WriteAsync(file);
        await using var unpartitioned = new SingleEntityServer();
        await using var used = await StartAsync(partitions: 3);
        await (await used.Application.StartAsync("apples")).WriteAsync("in partition 3");
        await using var group = await StartAsync(partitions: 3);

        // The number of partitions is part of the group's name.
        await AssertRestoreRefusedAsync(unpartitioned.System, "'entities-3': the cluster has only the groups entities");
        await AssertRestoreRefusedAsync(used[0], "not of this backup");
        await WriteAsync(used.Application, "goes-on");
        var restored = await group[0].RestoreAsync(file);

        var parts = Assert.Single(written.Groups).Parts.ToArray();
        Assert.Equal(_group[0].Groups.All.Select(static one => one.Slots?.First), parts.Select(static part => part.Slot));
        Assert.Equal(parts, Assert.Single(restored.Groups).Parts.ToArray());
        Assert.Equal(await _application.RecoverAsync(ids[0]), await group.Application.RecoverAsync(ids[0]));
        Assert.Equal(await EventsAsync(_application, "archived"), await EventsAsync(group.Application, "archived"));

        async Task AssertRestoreRefusedAsync(EntityProcess target, string expectedMessage) => Assert.Contains(
            expectedMessage, (await Assert.ThrowsAsync<BackupException>(() => target.RestoreAsync(file))).Message);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Entities_can_be_copied_from_a_single_group_into_partitions_and_back()
    {
        await using var first = await StartAsync(partitions: 0);
        await using var second = await StartAsync(partitions: 3);
        await using var third = await StartAsync(partitions: 0);
        var ids = await WriteAsync(first.Application, "copied");
        var shortened = await first.Application.StartAsync(ids[0]);
        await shortened.SaveAsync(new string('s', 10_000));
        await shortened.DeleteAsync(3);
        await (await first.Application.StartAsync(ids[1])).WriteAsync([.. Enumerable.Repeat(new string('e', 1000), 20)]);

        var report = await CopyAsync(first, second);
        var repeatedReport = await CopyAsync(first, second);
        var back = await CopyAsync(second, third);

        Assert.Equal((ids.Length, (3 * ids.Length) + 17, 1), (report.Copied, report.Events, report.Snapshots));
        Assert.Equal((ids.Length, report.LastOffset), (repeatedReport.Unchanged, repeatedReport.LastOffset));
        Assert.Equal(report with { LastOffset = back.LastOffset }, back);
        Assert.Empty(await second.Application.ToListAsync(second.Application.Queries.CurrentAllEvents(report.LastOffset)));
        foreach (var application in new[] { second.Application, third.Application })
        {
            foreach (var id in ids)
            {
                Assert.Equal(await first.Application.RecoverAsync(id), await application.RecoverAsync(id));
            }

            var tagged = await application.ToListAsync(application.Queries.CurrentEventsByTag("copied", Offset.NoOffset()));
            Assert.Equal(3 * (ids.Length - 1), tagged.Count);
            Assert.Equal(4, await (await application.StartAsync(ids[0])).WriteAsync("next"));
        }

        // As in docs/guide/entities.md, the actor system has none of the application's settings.
        static async Task<ImportReport> CopyAsync(EntityGroup source, EntityGroup target)
        {
            var quiet = BootstrapSetup.Create().WithConfig("akka { loglevel = OFF, stdout-loglevel = OFF }");
            using var system = ActorSystem.Create("copy", quiet.And(target[0].Runtime));
            return await JournalImport.RunAsync(system, [ImportSource.Raft(source[0])]);
        }
    }

    private static Config WithPartitions(int count, Config config) =>
        ConfigurationFactory.ParseString($"test.partitions = {count}").WithFallback(config);

    private static string NameOf(EventEnvelope envelope) => $"{envelope.PersistenceId} {envelope.SequenceNr}";

    private static async Task<IEnumerable<string>> EventsAsync(Application application, string tag) =>
        (await Task.WhenAll(application.Queries.ByPartition().Select(
            one => application.ToListAsync(one.CurrentEventsByTag(tag, Offset.NoOffset())))))
        .SelectMany(static events => events).Select(static one => $"{one}");

    private static async Task<EntityGroup> StartAsync(int partitions)
    {
        var group = new EntityGroup(1, ThreePartitions.Settings, partitions);
        await group.InitializeAsync();
        return group;
    }

    /// <summary>Starts two new entities in each of three partitions, and writes three tagged events for each.</summary>
    private static async Task<string[]> WriteAsync(Application application, string tag)
    {
        var ids = Enumerable.Range(0, 3)
            .SelectMany(static position => Enumerable.InfiniteSequence(0, 1)
                .Select(static _ => Application.NewId())
                .Where(id => SlotRange.PositionOf(Slots.Of(id), 3) == position)
                .Take(2))
            .ToArray();
        await Task.WhenAll(ids.Select(async id =>
        {
            var entity = await application.StartAsync(id);
            for (var round = 0; round < 3; round++)
            {
                await entity.WriteAsync(new Words(tag));
            }
        }));
        return ids;
    }
}
