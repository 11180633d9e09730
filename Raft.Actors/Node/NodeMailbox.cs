using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Actors.Node;

/// <summary>
/// The mailbox of a group's supervisor and node. It limits the count and total size of client requests, and is unbounded for
/// all other messages. When it is full, the sending thread rejects the request with <see cref="Overloaded"/> immediately, so
/// a flood of fire-and-forget requests cannot exhaust memory.
/// </summary>
/// <remarks>
/// Messages from peers, the journal and timers are never rejected: they have their own flow control, and the limit bounds the
/// number of requests queued ahead of them. Delivery is FIFO. Akka creates the mailbox from the configuration section named
/// by <see cref="Id"/>.
/// </remarks>
internal sealed class NodeMailbox : MailboxType, IProducesMessageQueue<NodeMessageQueue>
{
    /// <summary>The path of the mailbox's configuration section.</summary>
    public const string Id = "raft.node-mailbox";

    private readonly int _maxRequests;
    private readonly long _maxBytes;

    /// <summary>Creates the mailbox type. Called by Akka.</summary>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public NodeMailbox(Akka.Actor.Settings settings, Config config)
        : base(settings, config)
    {
        _maxRequests = config.GetInt("max-requests");
        _maxBytes = config.GetByteSize("max-bytes", 0) ?? 0;
        RaftSettings.Check(
            _maxRequests is >= 64 and <= NodeMessageQueue.MaxRequestsLimit,
            $"{Id}.max-requests",
            _maxRequests,
            $"from 64 to {NodeMessageQueue.MaxRequestsLimit}");
        RaftSettings.Check(
            _maxBytes is >= 1024 * 1024 and <= NodeMessageQueue.MaxBytesLimit,
            $"{Id}.max-bytes",
            _maxBytes,
            $"from 1 MiB to {NodeMessageQueue.MaxBytesLimit} bytes");
    }

    /// <inheritdoc />
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) =>
        new NodeMessageQueue(owner, _maxRequests, _maxBytes);
}

/// <summary>
/// The message queue of <see cref="NodeMailbox"/>, which limits client requests. Any thread may enqueue; only the owning
/// actor dequeues.
/// </summary>
/// <remarks>
/// Below half of its capacity the queue only counts. Above that, each sender (as defined by <see cref="ProposalSender"/>) may
/// queue at most eight times the remaining capacity, so a sender that floods it leaves room for others. The last eighth is
/// reserved for requests other than commands and reads, so that an operator can still query the status or remove a server
/// under load.
/// </remarks>
internal sealed class NodeMessageQueue : IMessageQueue, IUnboundedDequeBasedMessageQueueSemantics
{
    internal const int MaxRequestsLimit = 1 << 22;
    internal const long MaxBytesLimit = 1L << 39;

    private const int FairShareFactor = 8;

    // Commands and reads may not use the last 1/8 of the capacity.
    private const int ReserveDivisor = 8;

    // Count and bytes are packed into one long so that a single interlocked add updates both. The low 40 bits hold the bytes.
    private const int CountShift = 40;
    private const long BytesMask = (1L << CountShift) - 1;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentQueue<Item> _queue = new();
    private readonly Stack<Envelope> _prepended = new();
    private readonly Dictionary<ActorPath, SenderUsage> _senders = [];
    private readonly IActorRef _owner;
    private readonly int _maxRequests;
    private readonly long _maxBytes;
    private long _usage;

    // Counts the proposals that this queue rejects; null until metrics are attached.
    private ServerMetrics? _metrics;

    // Null for the node's queue, whose requests have passed the supervisor's.
    private volatile RequestEncoder? _encoder;

    // Null until the owning actor has stopped.
    private IMessageQueue? _deadLetters;

    internal NodeMessageQueue(IActorRef owner, int maxRequests, long maxBytes)
    {
        _owner = owner;
        _maxRequests = maxRequests;
        _maxBytes = maxBytes;
    }

    /// <inheritdoc />
    public bool HasMessages => !_queue.IsEmpty || _prepended.Count > 0;

    /// <inheritdoc />
    public int Count => _queue.Count + _prepended.Count;

    /// <summary>The number of queued client requests.</summary>
    internal int Requests => (int)(Volatile.Read(ref _usage) >> CountShift);

    /// <summary>The total size of the queued client requests, in bytes.</summary>
    internal long Bytes => Volatile.Read(ref _usage) & BytesMask;

    /// <summary>Attaches metrics to an actor's mailbox.</summary>
    /// <param name="actor">A node or its supervisor.</param>
    /// <param name="metrics">The server's metrics.</param>
    /// <param name="isNode">Whether the actor is the node. Only the node's mailbox length is reported.</param>
    public static void AttachMetrics(IActorContext actor, ServerMetrics metrics, bool isNode)
    {
        if (actor is ActorCell { Mailbox.MessageQueue: NodeMessageQueue queue })
        {
            queue._metrics = metrics;
            if (isNode)
            {
                metrics.SetMailboxLengthSource(() => queue._queue.Count);
            }
        }
    }

    /// <summary>Lets the senders' threads encode the requests for a supervisor. Returns false for another mailbox.</summary>
    public static bool TryAttachEncoder(IActorContext supervisor, RequestEncoder encoder)
    {
        var queue = (supervisor as ActorCell)?.Mailbox?.MessageQueue as NodeMessageQueue;
        queue?._encoder = encoder;
        return queue is not null;
    }

    /// <inheritdoc />
    public void Enqueue(IActorRef receiver, Envelope envelope)
    {
        if (_encoder is { } encoder)
        {
            envelope = new Envelope(encoder.Encode(envelope.Message, out var invalid), envelope.Sender);
            if (invalid is not null)
            {
                Refuse(envelope, invalid);
                return;
            }
        }

        if (SizeOf(envelope.Message) is not { } size)
        {
            Enqueue(new Item(envelope, 0, null));
            return;
        }

        var cost = (1L << CountShift) + size;
        var usage = Interlocked.Add(ref _usage, cost);
        var isCommandOrRead = RequestIn(envelope) is Apply or Read;
        var count = usage >> CountShift;
        var bytes = usage & BytesMask;
        var (maxCount, maxBytes) = isCommandOrRead
            ? (_maxRequests - (_maxRequests / ReserveDivisor), _maxBytes - (_maxBytes / ReserveDivisor))
            : (_maxRequests, _maxBytes);
        SenderUsage? sender = null;
        var isFull = count > maxCount || bytes > maxBytes;
        var isHalfFull = count > maxCount / 2 || bytes > maxBytes / 2;
        if (isFull
            || (isHalfFull
                && (sender = TryChargeSender(envelope.Sender, RemainingCapacity(maxCount, count, maxBytes, bytes))) is null))
        {
            Interlocked.Add(ref _usage, -cost);
            Refuse(envelope, new Overloaded((int)count, RetryAfter));
            return;
        }

        Enqueue(new Item(envelope, cost, sender));
    }

    /// <inheritdoc />
    public void EnqueueFirst(Envelope envelope) => _prepended.Push(envelope);

    /// <inheritdoc />
    public bool TryDequeue(out Envelope envelope)
    {
        if (_prepended.TryPop(out envelope))
        {
            return true;
        }

        return TryDequeueQueued(out envelope);
    }

    private bool TryDequeueQueued(out Envelope envelope)
    {
        if (!_queue.TryDequeue(out var item))
        {
            envelope = default;
            return false;
        }

        if (item.Cost > 0)
        {
            Interlocked.Add(ref _usage, -item.Cost);
        }

        if (item.Sender is { } sender)
        {
            ReleaseSender(sender);
        }

        envelope = item.Envelope;
        return true;
    }

    /// <summary>
    /// Moves queued messages, and all later ones, to dead letters when the actor stops. A sender that resolved the mailbox
    /// just before can still enqueue afterwards. If the queue were only drained once, that message would stay in it forever
    /// and its sender would get no response.
    /// </summary>
    public void CleanUp(IActorRef owner, IMessageQueue deadletters)
    {
        Interlocked.Exchange(ref _deadLetters, deadletters);
        while (TryDequeue(out var envelope))
        {
            deadletters.Enqueue(owner, envelope);
        }
    }

    private static IRaftRequest RequestIn(Envelope envelope) =>
        envelope.Message is ForwardedRequest forwarded ? forwarded.Request : (IRaftRequest)envelope.Message;

    private void Refuse(Envelope envelope, RaftFailure refusal)
    {
        _metrics?.RecordRefused(refusal, RequestRules.Of(RequestIn(envelope)).ServedBy == ServedBy.Log ? 1 : 0);
        envelope.Sender.Tell(refusal, _owner);
    }

    private void Enqueue(Item item)
    {
        _queue.Enqueue(item);

        // Either CleanUp sees this message, or this thread sees _deadLetters. The barrier orders the write above before the
        // read below.
        Interlocked.MemoryBarrier();
        while (_deadLetters is { } deadLetters && TryDequeueQueued(out var late))
        {
            deadLetters.Enqueue(_owner, late);
        }
    }

    /// <summary>
    /// Returns a request's size in bytes, or null if the message is not a request or is exempt from the limit.
    /// </summary>
    private static int? SizeOf(object message) => message switch
    {
        Shutdown => null,
        ForwardedRequest forwarded => SizeOf(forwarded.Request),
        IRaftRequest request => RequestRules.Of(request).Size,
        _ => null,
    };

    /// <summary>Returns how many more requests fit, according to whichever of the count and byte limits is closer.</summary>
    private static long RemainingCapacity(long maxCount, long count, long maxBytes, long bytes) =>
        Math.Min(maxCount - count, (long)((maxBytes - bytes) / (double)maxBytes * maxCount));

    private SenderUsage? TryChargeSender(IActorRef client, long free)
    {
        var path = ProposalSender.Of(client);
        lock (_senders)
        {
            if (!_senders.TryGetValue(path, out var sender))
            {
                _senders[path] = sender = new SenderUsage(path);
            }

            if (sender.Requests > 0 && sender.Requests >= FairShareFactor * free)
            {
                return null;
            }

            sender.Requests++;
            return sender;
        }
    }

    private void ReleaseSender(SenderUsage sender)
    {
        lock (_senders)
        {
            if (--sender.Requests == 0)
            {
                _senders.Remove(sender.Path);
            }
        }
    }

    /// <summary>A queued message and its charge against the mailbox limits.</summary>
    /// <param name="Envelope">The message.</param>
    /// <param name="Cost">The packed count and size charged against the limits; 0 for an exempt message.</param>
    /// <param name="Sender">The sender that is charged; null if per-sender accounting did not apply.</param>
    private readonly record struct Item(Envelope Envelope, long Cost, SenderUsage? Sender);

    private sealed class SenderUsage(ActorPath path)
    {
        public ActorPath Path => path;

        public int Requests { get; set; }
    }
}
