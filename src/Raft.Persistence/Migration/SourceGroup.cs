using Akka.Event;
using Akka.Persistence.Query;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>
/// An import source backed by another Raft group. It reads raw bytes, so the application's types are not required.
/// </summary>
internal sealed class SourceGroup(EntityClient group) : IEntitySource
{
    public string Name => $"group {group.Settings.Group}";

    public string? SnapshotStore => null;

    public bool IsSerial => false;

    public IAsyncEnumerable<string> Entities() => new PageReader(group, NoLogger.Instance, isLive: false).EntitiesAsync()
        .SelectMany(static page => page.AsEnumerable());

    public async Task<long> StartAsync(CancellationToken cancellationToken)
    {
        var statistics = await group.ReadAsync<EntityStatistics>(new ReadStatistics(), null, cancellationToken)
            .ConfigureAwait(false);
        return ImportRange.Of(statistics.LastPosition);
    }

    public async Task<long> HighestAsync(string entity, CancellationToken cancellationToken) =>
        (await group.ReadAsync<EntityState>(new ReadEntity(entity), null, cancellationToken).ConfigureAwait(false)).Highest;

    public async Task<StoredEvent[]> ReadAsync(string entity, long after, long to, CancellationToken cancellationToken)
    {
        var read = new ReadHistory(entity, after + 1, to, long.MaxValue, group.Settings.PageBytes);
        return [.. (await group.ReadAsync<HistoryPage>(read, null, cancellationToken).ConfigureAwait(false)).Events];
    }

    public async Task<(SnapshotHeader Header, byte[] Bytes)?> LoadAsync(
        string entity, long to, CancellationToken cancellationToken) =>
        to < 0
            ? null
            : await new SnapshotClient(group).LoadAsync(entity, new SnapshotRange(0, to, 0, long.MaxValue))
                .WaitAsync(cancellationToken).ConfigureAwait(false);

    public IAsyncEnumerable<(string Entity, long Number)> EventsAfter(string? tag, Offset offset)
    {
        if (offset is not (NoOffset or Sequence))
        {
            throw new NotSupportedException($"The offset is a {offset.GetType().Name}, but {Name} issues only Sequence offsets.");
        }

        return new PageReader(group, NoLogger.Instance, isLive: false).EventsAsync(tag, offset)
            .SelectMany(static page => page.Select(static stored => (stored.Entity, stored.Data.Number)));
    }

    public bool IsValidCopy(int serializer, string manifest, ReadOnlyMemory<byte> original, ReadOnlyMemory<byte> copy) =>
        original.Span.SequenceEqual(copy.Span);
}
