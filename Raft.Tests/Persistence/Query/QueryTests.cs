using Akka;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Tests.Persistence.Query;

/// <summary>Tests the read journal. Most cases run by persistence id, by tag, and for all events.</summary>
[Collection(SharedEntityGroup.Name)]
public sealed class QueryTests(EntityGroup group) : IAsyncLifetime
{
    private const long All = long.MaxValue;

    private readonly string _id = Application.NewId();
    private readonly Application _application = group.Application;
    private readonly RaftReadJournal _queries = group.Application.Queries;
    private readonly SharedKillSwitch _killSwitch = KillSwitches.Shared("end");
    private EntityStatistics _before = null!;
    private Entity _entity = null!;

    public static TheoryData<string> Kinds => ["id", "tag", "all"];

    private string Tag => $"tag-{_id}";

    public async Task InitializeAsync()
    {
        _before = await group[0].Group.ReadAsync<EntityStatistics>(new ReadStatistics());
        _entity = await _application.StartAsync(_id);
    }

    public Task DisposeAsync()
    {
        _killSwitch.Shutdown();
        return Task.CompletedTask;
    }

    [Fact]
    public void Read_journal_implements_every_Akka_query_interface() => Assert.All(
        typeof(IReadJournal).Assembly.GetExportedTypes().Where(typeof(IReadJournal).IsAssignableFrom),
        query => Assert.IsAssignableFrom(query, _queries));

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Current_query_excludes_events_written_after_it_started(string kind)
    {
        Assert.Empty(await _application.ToListAsync(Current(kind)));
        await WriteAsync(150);
        var stream = Open(Current(kind));
        await ExpectAsync(stream, 1, 1);

        await WriteAsync(1);

        await ExpectAsync(stream, 2, 150);
        await ExpectEndAsync(stream);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Live_query_continues_with_new_events(string kind)
    {
        await WriteAsync(60);
        var stream = Open(Live(kind));
        await ExpectAsync(stream, 1, 2);
        await WriteAsync(1);
        await ExpectAsync(stream, 3, 61);

        for (var number = 62; number < 70; number++)
        {
            await Task.WhenAll(ExpectAsync(stream, number, number), WriteAsync(1));
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Envelopes_contain_the_offset_timestamp_tags_and_adapted_event(string kind)
    {
        var startTicks = DateTime.UtcNow.Ticks;
        await _entity.WriteAsync(new Words($"red {Tag}"));

        foreach (var query in new[] { Current(kind), Live(kind).Take(2) })
        {
            var found = await _application.ToListAsync(query);
            Assert.Equal(["word red", $"word {Tag}"], found.Select(static envelope => envelope.Event));
            Assert.Equal(1, (((Sequence)found[0].Offset).Value - _before.LastPosition) % TermGap.OffsetsPerTerm);
            Assert.Equal(["red", Tag], found[0].Tags);
            Assert.InRange(found[0].Timestamp, startTicks, DateTime.UtcNow.Ticks);
        }
    }

    [Theory]
    [InlineData("tag")]
    [InlineData("all")]
    public async Task Query_starts_after_its_offset(string kind)
    {
        await WriteAsync(5);
        var third = (await _application.ToListAsync(Current(kind)))[2].Offset;

        foreach (var offset in new[] { third, Offset.FromEnd(2) })
        {
            Assert.Equal("45", await NumbersAsync(Current(kind, offset)));
            Assert.Equal("45", await NumbersAsync(Live(kind, offset).Take(2)));
        }
    }

    [Fact]
    public async Task Tag_query_returns_exactly_the_tagged_events_of_all_entities()
    {
        var other = await _application.StartAsync(Application.NewId());
        await _entity.WriteAsync(new Tagged("deleted", [Tag]), new Tagged("a", [Tag]), "plain");
        await other.WriteAsync(new Tagged("longer", [$"{Tag}s"]), new Tagged("b", ["red", Tag]));
        await _entity.WriteAsync(new Tagged("c", [Tag]));
        await _entity.DeleteAsync(1);

        foreach (var offset in new[] { Offset.NoOffset(), Offset.FromEnd(100) })
        {
            Assert.Equal(
                ["a", "b", "c"],
                await _application.ToListAsync(Current("tag", offset).Select(static envelope => envelope.Event)));
        }
    }

    [Theory]
    [InlineData(3, 0, 0, 2, "12")]
    [InlineData(3, 0, 2, All, "23")]
    [InlineData(3, 0, 0, 0, "")]
    [InlineData(3, 0, 4, All, "")]
    [InlineData(3, 0, 4, 3, "")]
    [InlineData(3, 2, 0, All, "3")]
    [InlineData(3, 3, 0, All, "")]
    [InlineData(3, 3, 0, 0, "")]
    [InlineData(0, 0, 0, All, "")]
    [InlineData(0, 0, 0, 0, "")]
    public async Task Query_by_persistence_id_respects_its_sequence_number_range(
        int written, long deleted, long from, long to, string expected)
    {
        await (written > 0 ? WriteAsync(written) : Task.CompletedTask);
        await _entity.DeleteAsync(deleted);

        Assert.Equal(expected, await NumbersAsync(_queries.CurrentEventsByPersistenceId(_id, from, to)));
    }

    [Fact]
    public async Task Live_query_by_persistence_id_completes_at_its_upper_bound()
    {
        await WriteAsync(2);
        var stream = Open(_queries.EventsByPersistenceId(_id, 0, 3));
        await ExpectAsync(stream, 1, 2);

        await WriteAsync(2);

        await ExpectAsync(stream, 3, 3);
        await ExpectEndAsync(stream);
    }

    [Fact]
    public async Task Each_persistence_id_is_emitted_once()
    {
        string[] ids = [.. Enumerable.Range(0, 30).Select(number => $"{_id}{number}".PadRight(900, '.'))];
        foreach (var id in ids)
        {
            var entity = await _application.StartAsync(id);
            await (id == ids[1] ? entity.SaveAsync("only a snapshot") : entity.WriteAsync("a", "b"));
        }

        var live = Open(_queries.PersistenceIds().Skip(_before.Entities));
        var current = Open(_queries.CurrentPersistenceIds().Skip(_before.Entities));
        Assert.Equal(ids, await TakeAsync(live, 30));
        Assert.Equal(ids[..1], await TakeAsync(current, 1));

        await (await _application.StartAsync(ids[0])).WriteAsync("c");
        await _entity.SaveAsync("new");

        Assert.Equal([_id], await TakeAsync(live, 1));
        Assert.Equal(ids[1..], await TakeAsync(current, 29));
        await ExpectEndAsync(current);
    }

    [Fact]
    public async Task Offset_from_another_journal_is_rejected()
    {
        var beyond = Offset.Sequence(_before.LastPosition + 1000);

        await Assert.ThrowsAsync<RaftPersistenceException>(() => _application.ToListAsync(_queries.AllEvents(beyond)));
        Assert.Throws<ArgumentException>(() => _queries.AllEvents(Offset.TimeBasedUuid(Guid.Empty)));
    }

    [Fact]
    public async Task Live_query_continues_when_no_polled_server_responds()
    {
        var system = group[1].ActorSystem;
        var settings = group[1].SettingsWith("resend-after = 100ms");
        var client = new EntityClient(settings, group[1].Client, [system.DeadLetters], system.Scheduler);
        await using var application = new Application(group[1].StoreWith(client));
        await WriteAsync(1);
        var stream = Open(application.Queries.EventsByPersistenceId(_id, 0, All));
        await ExpectAsync(stream, 1, 1);

        await WriteAsync(1);

        await ExpectAsync(stream, 2, 2);
    }

    [Fact]
    public async Task Query_does_not_poll_without_demand_without_new_events_or_after_completion()
    {
        // Live queries also poll at a multiple of resend-after. The interval is long, so that a stalled machine does not
        // trigger that poll.
        await using var proxy = new FaultInjectingProxy(group, "resend-after = 10s");
        var queries = proxy.Application.Queries;
        var quiet = "quiet calm still".Split(' ').ExceptBy([Topics.Of(_id), Topics.Of(Tag)], Topics.Of).First();
        await WriteAsync(600);
        await _application.ToListAsync(queries.PersistenceIds().Skip(_before.Entities).Take(1));
        var completedQueryReads = Count(static query => query is ReadEntities);
        await ExpectAsync(Open(queries.EventsByPersistenceId(_id, 0, All)), 1, 1);
        Open(queries.EventsByTag(quiet, Offset.NoOffset()));
        var written = await group[0].Group.ReadAsync<EntityStatistics>(new ReadStatistics());
        var busy = Open(queries.EventsByTag(Tag, Offset.Sequence(written.LastPosition)));

        for (var number = 601; number <= 620; number++)
        {
            await WriteAsync(1);
            await ExpectAsync(busy, number, number);
        }

        Assert.InRange(Count(static query => query is ReadHistory), 1, 3);
        Assert.InRange(Count(query => query is ReadEvents read && read.Tag == quiet), 0, 2);
        Assert.InRange(Count(static query => query is ReadEntities), completedQueryReads, completedQueryReads + 1);

        int Count(Func<EntityQuery, bool> predicate) => proxy.Queries.Values.Count(predicate);
    }

    private static async Task<List<T>> TakeAsync<T>(ISinkQueue<T> stream, int count)
    {
        var taken = new List<T>();
        while (taken.Count < count)
        {
            taken.Add((await stream.PullAsync().WaitAsync(EntityGroup.WaitTimeout)).Value);
        }

        return taken;
    }

    private static async Task ExpectEndAsync<T>(ISinkQueue<T> stream) =>
        Assert.False((await stream.PullAsync().WaitAsync(EntityGroup.WaitTimeout)).HasValue);

    private async Task ExpectAsync(ISinkQueue<EventEnvelope> stream, int first, int last) => Assert.Equal(
        Enumerable.Range(first, last - first + 1).Select(number => (_id, (long)number)),
        (await TakeAsync(stream, last - first + 1)).Select(static found => (found.PersistenceId, found.SequenceNr)));

    private ISinkQueue<T> Open<T>(Source<T, NotUsed> query) => query.Via(_killSwitch.Flow<T>())
        .RunWith(Sink.Queue<T>().WithAttributes(Attributes.CreateInputBuffer(1, 1)), _application.System);

    private async Task<string> NumbersAsync(Source<EventEnvelope, NotUsed> query) =>
        string.Concat(await _application.ToListAsync(query.Select(static found => found.SequenceNr)));

    private Task<long> WriteAsync(int count) => _entity.WriteAsync([.. Enumerable.Repeat(new Tagged("event", [Tag]), count)]);

    private Source<EventEnvelope, NotUsed> Current(string kind, Offset? offset = null) => kind switch
    {
        "id" => _queries.CurrentEventsByPersistenceId(_id, 0, All),
        "tag" => _queries.CurrentEventsByTag(Tag, offset ?? Offset.NoOffset()),
        _ => _queries.CurrentAllEvents(offset ?? Offset.Sequence(_before.LastPosition)),
    };

    private Source<EventEnvelope, NotUsed> Live(string kind, Offset? offset = null) => kind switch
    {
        "id" => _queries.EventsByPersistenceId(_id, 0, All),
        "tag" => _queries.EventsByTag(Tag, offset ?? Offset.NoOffset()),
        _ => _queries.AllEvents(offset ?? Offset.Sequence(_before.LastPosition)),
    };
}
