using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Journal;

/// <summary>
/// A serialized <see cref="WriteMessages"/> request that awaits its response. If it does not fit in one command, it is sent
/// in sequential chunks; a chunk never splits a <c>PersistAll</c>. The journal creates it, after which only the
/// <see cref="WriteActor"/> accesses it.
/// </summary>
internal sealed class PendingEntityWrite : INoSerializationVerificationNeeded
{
    private readonly IReadOnlyList<IPersistentEnvelope> _envelopes;
    private readonly List<(ImmutableArray<EventData> Events, int Size, Exception? Rejection)> _atomicWrites = new(1);
    private readonly string _writer = string.Empty;
    private readonly int _headerSize;
    private readonly int _maxSize;
    private int _storedCount;
    private int _chunkEnd;

    /// <summary>Serializes the events of a write request.</summary>
    /// <param name="request">The write request.</param>
    /// <param name="encode">Adapts and serializes an event. An exception rejects the event's atomic write.</param>
    /// <param name="maxSize">The bytes available in one command.</param>
    /// <param name="arrival">The time at which the request arrived.</param>
    public PendingEntityWrite(
        WriteMessages request, Func<IPersistentRepresentation, EventData> encode, int maxSize, TimeSpan arrival)
    {
        Actor = request.PersistentActor;
        Instance = request.ActorInstanceId;
        Arrival = arrival;
        _maxSize = maxSize;
        _envelopes = request.Messages as IReadOnlyList<IPersistentEnvelope> ?? [.. request.Messages];
        for (var index = 0; index < _envelopes.Count; index++)
        {
            if (_envelopes[index] is not AtomicWrite atom)
            {
                continue;
            }

            if (Entity is null)
            {
                // Persistent actors always set a writer ID. Two tools that set none must not be treated as the same writer.
                _writer = EventOf(atom, 0).WriterGuid is { Length: > 0 } writer ? writer : Guid.NewGuid().ToString();
                Entity = atom.PersistenceId;
                FirstNumber = Math.Max(1, atom.LowestSequenceNr);
                _headerSize = EntityWrite.SizeWithoutEvents(Entity, _writer);
            }

            Add(atom, encode);
        }
    }

    public IActorRef Actor { get; }

    public int Instance { get; }

    public TimeSpan Arrival { get; }

    /// <inheritdoc cref="EntityEpoch" />
    public long Epoch { get; init; }

    /// <summary>The persistence ID; null if the request has no events and only carries <c>DeferAsync</c> handlers.</summary>
    public string? Entity { get; set; }

    /// <summary>The first sequence number, including rejected events; 0 if there is no event.</summary>
    public long FirstNumber { get; }

    /// <summary>The last sequence number, including rejected events.</summary>
    public long LastNumber { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>The highest sequence number that the writer knows to be stored.</summary>
    public long After { get; set; }

    /// <summary>The events to send in the next command.</summary>
    public EntityWrite Chunk { get; private set; } = null!;

    public int ChunkSize { get; private set; }

    /// <summary>The combined outcome of all attempts to send the current chunk.</summary>
    public RaftOutcome Outcome { get; set; } = RaftOutcome.NotDone;

    /// <summary>Marks the current chunk as stored and builds the next one. Returns false if everything is stored.</summary>
    public bool NextChunk()
    {
        After = Chunk?.Events[^1].Number ?? After;
        _storedCount = _chunkEnd;
        ChunkSize = _headerSize;
        Outcome = RaftOutcome.NotDone;
        while (_chunkEnd < _atomicWrites.Count && ChunkSize + _atomicWrites[_chunkEnd].Size <= _maxSize)
        {
            ChunkSize += _atomicWrites[_chunkEnd++].Size;
        }

        if (ChunkSize == _headerSize)
        {
            return false;
        }

        var events = _atomicWrites.Count == 1
            ? _atomicWrites[0].Events
            : [.. _atomicWrites[_storedCount.._chunkEnd].SelectMany(static atom => atom.Events)];
        Chunk = new EntityWrite(Entity!, _writer, After, events) { Epoch = Epoch };
        return true;
    }

    /// <summary>
    /// Sends the actor the result of each event, in the order that Akka expects. Events of chunks that were stored are
    /// reported as successful even if a later chunk failed.
    /// </summary>
    public void Respond(RaftPersistenceException? failure, IActorRef journal, EntityMetrics metrics)
    {
        Actor.Tell(
            failure is null ? WriteMessagesSuccessful.Instance : new WriteMessagesFailed(failure, _atomicWrites.Count), journal);
        var index = 0;
        for (var next = 0; next < _envelopes.Count; next++)
        {
            var envelope = _envelopes[next];
            if (envelope is not AtomicWrite atom)
            {
                Actor.Tell(new LoopMessageSuccess(envelope.Payload, Instance), envelope.Sender);
                continue;
            }

            var failed = index >= _storedCount ? failure : null;
            var rejection = _atomicWrites[index++].Rejection;
            metrics.RecordEvents(
                atom.Size,
                failed is not null ? (failed.IsConflict ? "conflict" : "failed") : rejection is null ? "stored" : "rejected");
            for (var inAtom = 0; inAtom < atom.Size; inAtom++)
            {
                var written = EventOf(atom, inAtom);
                Actor.Tell(
                    failed is not null ? new WriteMessageFailure(written, failed, Instance)
                    : rejection is not null ? new WriteMessageRejected(written, rejection, Instance)
                    : new WriteMessageSuccess(written, Instance),
                    written.Sender);
            }
        }
    }

    // Access the events by index, because most atomic writes have a single event and an enumerator would be a needless
    // allocation.
    private static IPersistentRepresentation EventOf(AtomicWrite atom, int index) =>
        ((IImmutableList<IPersistentRepresentation>)atom.Payload)[index];

    private void Add(AtomicWrite atom, Func<IPersistentRepresentation, EventData> encode)
    {
        try
        {
            var events = new EventData[atom.Size];
            for (var index = 0; index < events.Length; index++)
            {
                events[index] = encode(EventOf(atom, index));
            }

            var write = new EntityWrite(Entity!, _writer, LastNumber, ImmutableCollectionsMarshal.AsImmutableArray(events));
            var size = write.Size;
            var problem = atom.PersistenceId != Entity ? $"the same request contains events of '{Entity}'"
                : size > _maxSize
                    ? $"it has {size} bytes, but a command can hold only {_maxSize} (raft.admission.max-command-bytes)"
                : EntityLimits.ProblemOf(write);
            if (problem is not null)
            {
                throw new RaftPersistenceException($"A write of '{atom.PersistenceId}' can never be stored: {problem}.");
            }

            _atomicWrites.Add((write.Events, size - _headerSize, null));
            Bytes += size;
        }
        catch (Exception rejection)
        {
            _atomicWrites.Add(([], 0, rejection));
        }

        LastNumber = Math.Max(LastNumber, atom.HighestSequenceNr);
    }
}
