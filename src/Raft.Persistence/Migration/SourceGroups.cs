using Akka.Event;
using Akka.Persistence.Query;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>
/// An import source backed by other Raft groups. It reads raw bytes, so the application's types are not required.
/// </summary>
internal sealed class SourceGroups(EntityGroups groups) : IEntitySource
{
    public string Name => $"group {groups.Settings.Group}";

    public string? SnapshotStore => null;

    public bool IsSerial => false;

    public IAsyncEnumerable<string> Entities() => groups.All.ToAsyncEnumerable()
        .SelectMany(static group => new PageReader(group, NoLogger.Instance, isLive: false).EntitiesAsync())
        .SelectMany(static page => page.AsEnumerable());

    public async Task<long> StartAsync(CancellationToken cancellationToken) =>
        (await groups.ReadStatisticsAsync(cancellationToken).ConfigureAwait(false))
        .Max(static group => ImportRange.Of(group.LastPosition));

    public async Task<long> HighestAsync(string entity, CancellationToken cancellationToken) =>
        (await groups.For(entity).ReadAsync<EntityState>(new ReadEntity(entity), null, cancellationToken).ConfigureAwait(false))
        .Highest;

    public async Task<StoredEvent[]> ReadAsync(string entity, long after, long to, CancellationToken cancellationToken)
    {
        var read = new ReadHistory(entity, after + 1, to, long.MaxValue, groups.Settings.PageBytes);
        return [.. (await groups.For(entity).ReadAsync<HistoryPage>(read, null, cancellationToken).ConfigureAwait(false)).Events];
    }

    public async Task<(SnapshotHeader Header, byte[] Bytes)?> LoadAsync(
        string entity, long to, CancellationToken cancellationToken) =>
        to < 0
            ? null
            : await new SnapshotClient(groups.For(entity)).LoadAsync(entity, new SnapshotRange(0, to, 0, long.MaxValue))
                .WaitAsync(cancellationToken).ConfigureAwait(false);

    public IAsyncEnumerable<(string Entity, long Number)> EventsAfter(string? tag, Offset offset)
    {
        var positions = offset switch
        {
            NoOffset or Sequence { Value: <= 0 } => new long[groups.All.Length],
            Sequence sequence when groups.All.Length == 1 => [sequence.Value],
            RaftOffset partitions when partitions.Positions.Count == groups.All.Length => partitions.Positions,
            _ => throw new NotSupportedException($"The offset does not have a position for each partition of {Name}."),
        };
        return groups.All.Zip(positions).ToAsyncEnumerable()
            .SelectMany(start =>
                new PageReader(start.First, NoLogger.Instance, isLive: false).EventsAsync(tag, Offset.Sequence(start.Second)))
            .SelectMany(static page => page.Select(static stored => (stored.Entity, stored.Data.Number)));
    }

    public bool IsValidCopy(int serializer, string manifest, ReadOnlyMemory<byte> original, ReadOnlyMemory<byte> copy) =>
        original.Span.SequenceEqual(copy.Span);
}
