using Raft.Persistence.Messages;
using Raft.Simulation.Entities;
using Raft.TestKit.World;

namespace Raft.Tests.Persistence.Store;

/// <summary>
/// Generates a random log of commands with the model's results, and checks a replica's query results against the model.
/// </summary>
internal sealed class RandomEntities(SeededRandom random)
{
    // Strings that SQLite might treat as equal, or as numbers.
    private static readonly string[] Names = ["a", "a\0b", "A", "1", "1.0", "ä😀"];

    private readonly List<string> _entities = [];
    private readonly Dictionary<string, SaveSnapshotPart> _lastParts = [];

    public EntityModel Model { get; } = new();

    public List<(EntityCommand Command, EntityResult Response)> Log { get; } = [];

    public void GenerateCommand()
    {
        var name = random.Pick<string>(Names);
        var command = random.Next(12) switch
        {
            0 or 1 when Log.Count > 0 => Log[Math.Max(0, Log.Count - 1 - random.Next(20))].Command,
            2 => new DeleteEvents(name, Model[name].Highest - random.Pick(0, 1, 10, 40)),
            3 => new DeleteSnapshotRange(name, RandomId(), Model[name].Revision, RandomRange()),
            4 or 5 or 6 => NextPart(name),
            _ => new AppendEvents([.. Enumerable.Range(0, random.Pick(1, 2)).Select(_ => RandomWrite(name))]),
        };
        Log.Add((command, Model.Apply(command)));
        _entities.AddRange([.. Names.Where(one => Model[one].Exists).Except(_entities)]);
    }

    public void CatchUp(Replica replica, int maxCount = int.MaxValue)
    {
        foreach (var (command, response) in Log.Skip(replica.Applied).Take(maxCount))
        {
            Assert.Equal(EntityCodec.Encode(response), EntityCodec.Encode(replica.Apply(command)));
        }
    }

    public void Check(Replica replica)
    {
        foreach (var name in Names)
        {
            CheckHistory(replica, name);
            CheckSnapshot(replica, name);
        }

        CheckEvents(replica, random.Pick(null, "x", string.Empty, "never"));
        var after = random.Next(3);
        Assert.Equal(_entities.Skip(after), replica.Ask<EntityPage>(new ReadEntities(after, 1000)).Entities);
    }

    private void CheckHistory(Replica replica, string name)
    {
        var entity = Model[name];
        var (from, to) = (random.Pick(0, random.Between(0, entity.Highest)), random.Pick(long.MaxValue, entity.Highest - 3));
        var (maxCount, bytes) = (random.Pick(0, 5, 9999, 9999), random.Pick(5000, 1 << 20));
        var events = new List<StoredEvent>();
        HistoryPage page;
        do
        {
            var next = events is [.., var last] ? last.Data.Number + 1 : from;
            page = replica.Ask<HistoryPage>(new ReadHistory(name, next, to, maxCount - events.Count, bytes));
            Assert.Equal((entity.Highest, entity.DeletedTo), (page.Highest, page.DeletedTo));
            Assert.True(page.Events.Length == 1 || page.Events.Sum(static one => one.Size) <= bytes);
            events.AddRange(page.Events);
        }
        while (page.HasMore);

        AssertEqual(
            entity.Events.Where(one => one.Data.Number >= from && one.Data.Number <= to).Where(IsLive).Take(maxCount), events);
    }

    private void CheckSnapshot(Replica replica, string name)
    {
        var range = random.Pick(SnapshotRange.All, RandomRange());
        var expected = Model[name].Snapshots
            .Where(parts => range.Contains(parts[0].Header))
            .MaxBy(parts => parts[0].Header.Number);
        var found = replica.Ask<EntityResult>(new FindSnapshot(name, range)) as SnapshotPart;
        Assert.Equal(expected?[0].Header, found?.Header);
        foreach (var part in expected ?? [])
        {
            var read = new ReadSnapshotPart(name, part.Header.Number, found!.Stamp, part.Part);
            Assert.Equal(part.Bytes.ToArray(), replica.Ask<SnapshotPart>(read).Bytes.ToArray());
            replica.Ask<NoSnapshot>(read with { Stamp = read.Stamp - 1 });
        }
    }

    private void CheckEvents(Replica replica, string? tag)
    {
        var (count, events) = (random.Pick(0, 7, 9999), new List<StoredEvent>());
        for (var after = replica.Ask<StartFound>(new FindStart(tag, count, long.MaxValue)).After; after != Model.Events.Count;)
        {
            var page = replica.Ask<EventPage>(new ReadEvents(tag, after, after + 100, 50_000));
            Assert.InRange(page.Reached, after + 1, Model.Events.Count);
            events.AddRange(page.Events);
            after = page.Reached;
        }

        AssertEqual(Model.Events.Where(one => tag is null || one.Data.Tags.Contains(tag)).Where(IsLive).TakeLast(count), events);
    }

    private static void AssertEqual(IEnumerable<StoredEvent> expected, List<StoredEvent> read)
    {
        Assert.Equal(expected.Select(static one => one.Position), read.Select(static one => one.Position));
        Assert.True(EntityModel.AreEqual(expected, read), "the events differ in their content");
    }

    private bool IsLive(StoredEvent stored) => !Model.IsDeleted(stored);

    private EntityWrite RandomWrite(string name)
    {
        var after = Math.Max(0, Model[name].Highest + random.Pick(0, 0, 0, 0, -2, 1));
        var number = after;
        var events = Enumerable.Range(0, random.Pick(1, 2, 12)).Select(_ => new EventData(
            number += random.Pick(1, 1, 3), random.Next(99), random.Next(9) - 4, $"m{random.Next(200)}",
            random.Pick(string.Empty, "1"), RandomBytes(),
            random.Pick<ImmutableArray<string>>([], ["x"], ["x", string.Empty, "x"])));
        var writer = RandomId().ToString();
        return new EntityWrite(name, random.Pick(writer, writer.ToUpperInvariant(), writer[..16]), after, [.. events]);
    }

    private SaveSnapshotPart NextPart(string name)
    {
        var header = new SnapshotHeader(random.Next(6), random.Next(6), 1, "m", random.Pick(1, 2, 3));
        var last = _lastParts.GetValueOrDefault(name);
        return _lastParts[name] = last is not null && last.Part + 1 < last.Header.Parts && random.Chance(0.8)
            ? last with { Revision = Model[name].Revision, Part = last.Part + 1, Bytes = RandomBytes() }
            : new SaveSnapshotPart(name, RandomId(), Model[name].Revision, header, 0, RandomBytes());
    }

    private SnapshotRange RandomRange() => new(random.Next(3), random.Next(7), random.Next(2), 2 + random.Next(5));

    private Guid RandomId() => new(random.Next(int.MaxValue), -1, 0, BitConverter.GetBytes(random.NextBits()));

    // The store adds a row to its sparse index of an entity's events every 64 KiB, so large payloads make reads cross those
    // index boundaries.
    private byte[] RandomBytes() => [.. Enumerable.Repeat((byte)random.Next(256), random.Chance(0.1) ? 33_000 : random.Next(4))];
}
