using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.StateMachine.Outbox;

/// <summary>The messages among the applied rows, by ordering key. A message stays until a transaction deletes it.</summary>
internal sealed class OutboxTable : IOutboxQueue
{
    private static readonly Comparer<OutboxId> BySendOrder = Comparer<OutboxId>.Create(static (one, other) =>
        (one.Number, one.Position, one.Timestamp).CompareTo((other.Number, other.Position, other.Timestamp)));

    private readonly Dictionary<OutboxId, LinkedListNode<PendingMessage>> _byId = [];
    private readonly Dictionary<string, LinkedList<PendingMessage>> _byKey = new(StringComparer.Ordinal);

    // The first message of each key.
    private readonly SortedSet<OutboxId> _first = new(BySendOrder);
    private long _bytes;

    public OutboxLevel Level => new(_byId.Count, _bytes, _byId.Count == 0 ? null : _first.Min);

    public IEnumerable<IEnumerable<PendingMessage>> Sequences => _first.Select(id => _byId[id].List!);

    /// <summary>Returns all messages, in an order that is the same on every replica and keeps each key's order.</summary>
    public PendingMessage[] ToArray() => [.. Sequences.SelectMany(static messages => messages)];

    public bool Contains(OutboxId id) => _byId.ContainsKey(id);

    public IEnumerable<Apply> CreateRemovals(IEnumerable<OutboxId> ids) => [new Apply(EffectFormat.WriteRemoval([.. ids]))];

    public void Add(PendingMessage message)
    {
        if (!_byKey.TryGetValue(message.Key, out var sequence))
        {
            sequence = _byKey[message.Key] = new();
            _first.Add(message.Id);
        }

        _byId.Add(message.Id, sequence.AddLast(message));
        _bytes += message.Size;
    }

    public bool Remove(OutboxId id)
    {
        if (!_byId.Remove(id, out var node))
        {
            return false;
        }

        var sequence = node.List!;
        sequence.Remove(node);
        _bytes -= node.Value.Size;
        _first.Remove(id);
        if (sequence.First is { } next)
        {
            _first.Add(next.Value.Id);
        }
        else
        {
            _byKey.Remove(node.Value.Key);
        }

        return true;
    }
}
