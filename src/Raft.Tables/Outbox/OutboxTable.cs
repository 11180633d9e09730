using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Formats;

namespace Raft.Tables.Outbox;

/// <summary>The row of an undelivered message.</summary>
/// <param name="Id">The message's ID.</param>
/// <param name="Group">The name of the group that sent it, which stays in its ID after a restore under another name.</param>
/// <param name="Key">The ordering key.</param>
/// <param name="Payload">The serialized message.</param>
internal sealed record PendingMessage(OutboxId Id, string Group, string Key, EncodedPayload Payload)
{
    /// <summary>The ID of its schema; null for bytes and primitive values.</summary>
    public ulong? SchemaId { get; init; }

    /// <summary>That schema, once the message was read for its delivery.</summary>
    public TypeSchema? Schema { get; init; }

    /// <summary>Whether the release that sent the message had a handler for it.</summary>
    public bool HadHandler { get; init; }

    /// <summary>The W3C <c>traceparent</c> of the command that sent it; null if that was not traced.</summary>
    public string? TraceParent { get; init; }

    /// <summary>Returns the ID that handlers and operators see.</summary>
    public string FormatId() => Id.Format(Group);
}

/// <summary>A message's entry in an <see cref="OutboxTable"/>. Its payload stays in its row, which has a checksum.</summary>
/// <param name="Id">The message's ID.</param>
/// <param name="Group">See <see cref="PendingMessage.Group"/>.</param>
/// <param name="Key">The ordering key.</param>
/// <param name="Type">The stored name of its type.</param>
/// <param name="Size">Its size as <c>raft.outbox.max-bytes</c> counts it, in bytes.</param>
/// <param name="Record">Its attempts.</param>
internal sealed record QueuedMessage(OutboxId Id, string Group, string Key, string Type, long Size, AttemptRecord Record)
{
    // Beyond its size: its row's key and trace, its entries in a table, and a leader's attempt if it is the first of its key.
    private const int Overhead = 640;

    /// <summary>The most memory that it takes, with its rows, in bytes. Its record is both an object and a row.</summary>
    public long MemoryBytes =>
        Overhead + Size + HeapSize.Of(Group) + HeapSize.Of(Key) + HeapSize.Of(Type) + (2 * HeapSize.Of(Record));

    /// <inheritdoc cref="PendingMessage.SchemaId"/>
    public ulong? SchemaId { get; init; }

    /// <inheritdoc cref="PendingMessage.FormatId"/>
    public string FormatId() => Id.Format(Group);
}

/// <summary>The number of some messages, and the sums of their sizes and of their memory.</summary>
internal readonly record struct OutboxUsage(int Count, long Bytes, long MemoryBytes)
{
    public OutboxUsage Add(OutboxUsage other) => new(Count + other.Count, Bytes + other.Bytes, MemoryBytes + other.MemoryBytes);
}

/// <summary>The messages among the applied rows, by ordering key. A message stays until a transaction deletes it.</summary>
internal sealed class OutboxTable
{
    private const long OverheadBytes = 256;

    private static readonly Comparer<OutboxId> BySendOrder = Comparer<OutboxId>.Create(static (left, right) =>
        (left.Number, left.Position, left.Timestamp).CompareTo((right.Number, right.Position, right.Timestamp)));

    private readonly Dictionary<OutboxId, LinkedListNode<QueuedMessage>> _byId = [];
    private readonly Dictionary<string, LinkedList<QueuedMessage>> _byKey = new(StringComparer.Ordinal);
    private readonly Dictionary<string, OutboxUsage> _byType = new(StringComparer.Ordinal);
    private readonly SortedSet<OutboxId> _heads = new(BySendOrder);
    private readonly SortedSet<OutboxId> _parked = new(BySendOrder);

    public int Count => _byId.Count;

    public int ParkedCount => _parked.Count;

    public QueuedMessage? Oldest => Count == 0 ? null : Find(_heads.Min);

    public QueuedMessage? OldestParked => ParkedCount == 0 ? null : Find(_parked.Min);

    /// <summary>The first message of each ordering key, the oldest first.</summary>
    public IEnumerable<QueuedMessage> Heads => _heads.Select(id => _byId[id].Value);

    public IReadOnlyDictionary<string, OutboxUsage> UsageByType => _byType;

    /// <summary>
    /// Receives the ordering key of each change, so that the leader need not scan the keys; null on a follower.
    /// </summary>
    public Action<string>? OnChanged { get; set; }

    public QueuedMessage? Find(OutboxId id) => _byId.GetValueOrDefault(id)?.Value;

    /// <summary>Returns the messages with an ordering key, in the order sent.</summary>
    public IEnumerable<QueuedMessage> WithKey(string key) => _byKey.GetValueOrDefault(key) ?? [];

    public void Add(PendingMessage message)
    {
        if (!_byKey.TryGetValue(message.Key, out var sequence))
        {
            sequence = _byKey[message.Key] = new();
            _heads.Add(message.Id);
        }

        var size = OverheadBytes + (sizeof(char) * message.Key.Length) + message.Payload.Length;
        var type = TypedPayloads.TypeNameIn(message.Payload);
        var queued = new QueuedMessage(message.Id, message.Group, message.Key, type, size, AttemptRecord.None)
        {
            SchemaId = message.SchemaId,
        };
        _byId.Add(message.Id, sequence.AddLast(queued));
        AddUsage(queued, count: 1);
        OnChanged?.Invoke(message.Key);
    }

    /// <exception cref="InvalidDataException">There is no such message.</exception>
    public void SetRecord(OutboxId id, AttemptRecord record)
    {
        var node = _byId.GetValueOrDefault(id) ?? throw new InvalidDataException("a record of attempts belongs to no message");
        AddUsage(node.Value, count: -1);
        node.Value = node.Value with { Record = record };
        AddUsage(node.Value, count: 1);
        _parked.Remove(id);
        if (record.IsParked)
        {
            _parked.Add(id);
        }

        OnChanged?.Invoke(node.Value.Key);
    }

    public void Remove(OutboxId id)
    {
        if (!_byId.Remove(id, out var node))
        {
            return;
        }

        var sequence = node.List!;
        sequence.Remove(node);
        AddUsage(node.Value, count: -1);
        _heads.Remove(id);
        _parked.Remove(id);
        if (sequence.First is { } next)
        {
            _heads.Add(next.Value.Id);
        }
        else
        {
            _byKey.Remove(node.Value.Key);
        }

        OnChanged?.Invoke(node.Value.Key);
    }

    private void AddUsage(QueuedMessage message, int count)
    {
        ref var usage = ref CollectionsMarshal.GetValueRefOrAddDefault(_byType, message.Type, out _);
        usage = usage.Add(new OutboxUsage(count, count * message.Size, count * message.MemoryBytes));
        if (usage.Count == 0)
        {
            _byType.Remove(message.Type);
        }
    }
}
