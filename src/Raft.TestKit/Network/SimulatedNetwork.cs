using Akka.Serialization;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.TestKit.Network;

/// <summary>
/// The latency and fault settings of a simulated network. Each message gets its own random delay, so messages can be
/// reordered.
/// </summary>
internal sealed record NetworkFaults
{
    public TimeSpan MinDelay { get; init; } = TimeSpan.FromMicroseconds(100);

    public TimeSpan MaxDelay { get; init; } = TimeSpan.FromMilliseconds(2);

    /// <summary>The probability that a message is delayed by up to <see cref="LongDelay"/>.</summary>
    public double LongDelayRate { get; init; }

    public TimeSpan LongDelay { get; init; } = TimeSpan.FromMilliseconds(500);

    public double LossRate { get; init; }

    public double DuplicationRate { get; init; }
}

/// <summary>
/// The simulated network between servers, and between clients and servers. Every message passes through the real serializer.
/// A response travels back over the link of its request, and is dropped if the requesting incarnation has ended.
/// </summary>
internal sealed class SimulatedNetwork(SimulatedWorld world)
{
    private readonly SeededRandom _random = SeededRandom.Stream(world.Seed, "network");
    private readonly Dictionary<ServerId, SimulatedServer> _servers = [];

    // The number of overlapping network partitions (cuts) on each link. Only looked up by key, never enumerated, so its order
    // cannot affect determinism.
    private readonly Dictionary<(ServerId From, ServerId To), int> _cuts = [];

    private readonly Dictionary<(ServerId From, ServerId To), TimeSpan> _cutAt = [];

    // The extra delay of each link. Only looked up by key, never enumerated, so its order cannot affect determinism.
    private readonly Dictionary<(ServerId From, ServerId To), TimeSpan> _delays = [];
    private readonly List<(ServerId From, ServerId To, Func<IPeerMessage, bool> IsDropped)> _drops = [];
    private readonly Dictionary<(ServerId From, ServerId To), ThinLink> _thinLinks = [];

    public NetworkFaults Faults { get; set; } = new();

    /// <summary>Returns the time by which a message is late, in addition to its link's delay; null delays none.</summary>
    public Func<object, TimeSpan>? Lateness { get; set; }

    /// <summary>
    /// If set, the only server that can win an election: the vote and pre-vote requests of all other servers are dropped.
    /// </summary>
    public ServerId OnlyCandidate { get; set; }

    /// <summary>
    /// Called for each peer message that a server sends, with the name of the target actor if the message is a response.
    /// </summary>
    public required Action<SimulatedServer, IPeerMessage, string?> OnSend { get; set; }

    /// <summary>Called for each peer message that reaches a server.</summary>
    public Action<SimulatedServer, IPeerMessage>? OnDeliver { get; set; }

    /// <summary>
    /// Called for each request of a <see cref="ClientRef"/> that reaches a server. It may return an action, which is called with
    /// the response when that is sent.
    /// </summary>
    public Func<Incarnation, IRaftRequest, Action<object>?>? OnRequest { get; set; }

    /// <summary>Changes a server's requests and responses into what its release would understand and send.</summary>
    public Func<Incarnation, object, object> Translate { get; set; } = static (_, message) => message;

    /// <summary>A one-shot action that runs when the first matching message is sent.</summary>
    public (Func<SimulatedServer, IPeerMessage, bool> Matches, Action Then)? OnceSent { get; set; }

    /// <summary>Crashes an incarnation in the middle of a message handler.</summary>
    public required Action<Incarnation> Crash { get; init; }

    /// <summary>The servers of other groups that get the peer messages of these while they are down.</summary>
    public Dictionary<ServerId, SimulatedServer> StandIns { get; } = [];

    public long Delivered { get; private set; }

    /// <summary>
    /// The number of lost messages. Of the messages lost to a network partition, only those that a client waits for are
    /// counted: forwarded requests and their responses.
    /// </summary>
    public long Lost { get; private set; }

    private IActorRefProvider Provider => ((ExtendedActorSystem)world.System).Provider;

    public void Add(SimulatedServer server) => _servers.Add(server.Id, server);

    public IPeerResolver ResolverOf(SimulatedServer server, Incarnation incarnation) => new Resolver(this, server, incarnation);

    /// <summary>Returns the reference by which a server's discovery reaches the one at an address.</summary>
    public IActorRef LinkToDiscovery(SimulatedServer from, string address) =>
        new Link(this, from, from.Incarnation!, _servers[new ServerId(Address.Parse(address).Host!)], null, address);

    public void Cut(ServerId from, ServerId to)
    {
        if (!IsCut(from, to))
        {
            _cutAt[(from, to)] = world.Elapsed;
        }

        _cuts[(from, to)] = _cuts.GetValueOrDefault((from, to)) + 1;
        if (_servers.TryGetValue(from, out var server))
        {
            world.Hints?.OnDisconnected(server.Address);
        }
    }

    /// <summary>
    /// Undoes one call of <see cref="Cut"/> on a link. The link works again when all overlapping cuts have been undone.
    /// </summary>
    public void Heal(ServerId from, ServerId to)
    {
        _cuts[(from, to)] = Math.Max(0, _cuts.GetValueOrDefault((from, to)) - 1);
        if (!IsCut(from, to) && _servers.TryGetValue(from, out var sender) && _servers.TryGetValue(to, out var receiver))
        {
            world.Hints?.OnReconnected(sender.Address);
            world.Hints?.OnReconnected(receiver.Address);
        }
    }

    /// <summary>Removes all cuts, drop rules, delays and bandwidth limits from all links.</summary>
    public void HealAll()
    {
        OnceSent = null;
        Lateness = null;
        _cuts.Clear();
        _drops.Clear();
        _delays.Clear();
        _thinLinks.Clear();
    }

    /// <summary>Drops the messages on a link that match a predicate.</summary>
    public void Drop(ServerId from, ServerId to, Func<IPeerMessage, bool> isDropped) => _drops.Add((from, to, isDropped));

    /// <summary>Sets the extra delay of a link.</summary>
    public void Delay(ServerId from, ServerId to, TimeSpan by) => _delays[(from, to)] = by;

    /// <summary>Adds to the extra delay of a link. A negative value undoes an earlier addition.</summary>
    public void AddDelay(ServerId from, ServerId to, TimeSpan by) =>
        _delays[(from, to)] = _delays.GetValueOrDefault((from, to)) + by;

    /// <summary>Limits the bandwidth of a link, until the link is widened again.</summary>
    public ThinLink Narrow(ServerId from, ServerId to, double bytesPerSecond) => _thinLinks[(from, to)] = new(bytesPerSecond);

    public void Widen(ServerId from, ServerId to) => _thinLinks.Remove((from, to));

    public bool IsCut(ServerId from, ServerId to) => _cuts.GetValueOrDefault((from, to)) > 0;

    /// <summary>Returns for how long a link has been cut; zero if it is not.</summary>
    public TimeSpan CutFor(ServerId from, ServerId to) => IsCut(from, to) ? world.Elapsed - _cutAt[(from, to)] : TimeSpan.Zero;

    /// <summary>
    /// Sends a client request to the supervisor of whichever incarnation of the server is running when it arrives.
    /// </summary>
    public void Request(SimulatedServer server, IRaftRequest request, IActorRef client, Action<Incarnation> onArrival)
    {
        if (IsLost())
        {
            return;
        }

        var envelope = Serialize(request);
        world.Schedule(DrawDelay(), null, Arrive);

        void Arrive()
        {
            if (server.Incarnation is { IsAlive: true } incarnation && !DeferIfFrozen(incarnation, Arrive))
            {
                onArrival(incarnation);
                Tell(incarnation, (IRaftRequest)envelope.Read(), client);
            }
        }
    }

    /// <summary>Delivers a request from within the server's own process, bypassing the network.</summary>
    public void Tell(Incarnation incarnation, IRaftRequest request, IActorRef client)
    {
        incarnation.IsStopping |= request is Shutdown;
        (client as ClientRef)?.Observer = OnRequest?.Invoke(incarnation, request);
        SupervisorOf(incarnation).Tell(Translate(incarnation, request), client);
    }

    /// <summary>Sends a server's response to a client.</summary>
    public void Respond(Incarnation? from, object response, Action<object> receive)
    {
        if (from is not { IsAlive: true } || !MayStillSend(from) || IsLost())
        {
            return;
        }

        var envelope = Serialize(Translate(from, response));
        world.Schedule(DrawDelay(), null, () => receive(envelope.Read()));
    }

    private void Send(
        SimulatedServer from, Incarnation incarnation, SimulatedServer to, Target? target, object message, IActorRef sender,
        bool isAddressCurrent)
    {
        if (!incarnation.IsAlive || !MayStillSend(incarnation))
        {
            return;
        }

        // The response to a forwarded request is not a peer message.
        var peerMessage = message as IPeerMessage;
        if (peerMessage is not null)
        {
            OnSend(from, peerMessage, target?.Actor.Path.Name);
        }

        var isClientTraffic = message is ForwardedRequest or IRaftReply;
        if (!isAddressCurrent || IsLostInCut(from, to, isClientTraffic)
            || (peerMessage is not null && IsDropped(from.Id, to.Id, peerMessage)) || IsLost())
        {
            return;
        }

        if (peerMessage is not null && OnceSent is { } once && once.Matches(to, peerMessage))
        {
            OnceSent = null;
            once.Then();
        }

        var envelope = Serialize(message);
        var linkDelay = _delays.GetValueOrDefault((from.Id, to.Id))
            + (_thinLinks.GetValueOrDefault((from.Id, to.Id))?.Carry(message, envelope.Bytes.Length, world.Elapsed) ?? default);

        // Client traffic is never duplicated: a forwarded request that was delivered twice would be applied twice, and TCP
        // does not duplicate.
        var copies = !isClientTraffic && _random.Chance(Faults.DuplicationRate) ? 2 : 1;
        for (var copy = 0; copy < copies; copy++)
        {
            world.Schedule(
                DrawDelay() + linkDelay + (Lateness?.Invoke(message) ?? TimeSpan.Zero),
                null,
                () => Deliver(from, incarnation, to, target, envelope, sender, isClientTraffic));
        }
    }

    private void Deliver(
        SimulatedServer from,
        Incarnation senderIncarnation,
        SimulatedServer to,
        Target? target,
        Envelope envelope,
        IActorRef sender,
        bool isClientTraffic)
    {
        // A stand-in runs no discovery.
        if (!to.IsUp && StandIns.TryGetValue(to.Id, out var standIn)
            && envelope.Read() is not (DescribeServer or DiscoveryVoteRequest))
        {
            to = standIn;
        }

        if (to.Incarnation is not { IsAlive: true } incarnation || (target is not null && target.Incarnation != incarnation)
            || IsLostInCut(from, to, isClientTraffic)
            || DeferIfFrozen(incarnation, () => Deliver(from, senderIncarnation, to, target, envelope, sender, isClientTraffic)))
        {
            return;
        }

        Delivered++;
        var message = envelope.Read();
        if (world.Trace.KeepsText)
        {
            world.Trace.Line(world.Now, to.Id.Value, $"<- {from.Id} {MessageText.Of(message)}");
        }

        if (message is IPeerMessage peerMessage)
        {
            OnDeliver?.Invoke(to, peerMessage);
        }

        // A ClientRef need not be wrapped in a Link, because it already sends every response over the simulated network.
        var replyTo = sender.IsNobody() || sender is ClientRef
            ? sender
            : new Link(this, to, incarnation, from, new Target(sender, senderIncarnation));
        var receiver = message switch
        {
            DescribeServer or DiscoveryVoteRequest => incarnation.Discovery!,
            _ => target?.Actor ?? NodeOf(incarnation),
        };

        // Real peers always address the supervisor. That extra step matters only for requests, and while it repairs the journal.
        if (message is ForwardedRequest || (message is Heartbeat && to.Disk.IsJournalDamaged))
        {
            receiver = SupervisorOf(incarnation);
        }

        receiver.Tell(message, replyTo);
    }

    /// <summary>If the receiver is frozen, reschedules the delivery for when it resumes and returns true.</summary>
    private bool DeferIfFrozen(Incarnation incarnation, Action arrive)
    {
        if (incarnation.FrozenUntil <= world.Now)
        {
            return false;
        }

        world.Schedule(new TimeSpan(incarnation.FrozenUntil - world.Now) + DrawDelay(), null, arrive);
        return true;
    }

    public IActorRef SupervisorOf(Incarnation incarnation) => Provider.ResolveActorRef(world.Paths.Supervisor(incarnation));

    public IActorRef NodeOf(Incarnation incarnation) => Provider.ResolveActorRef(world.Paths.Node(incarnation));

    private bool IsDropped(ServerId from, ServerId to, IPeerMessage message) =>
        (!OnlyCandidate.IsNone && from != OnlyCandidate && message is (RequestPreVote or RequestVote))
        || _drops.Exists(drop => drop.From == from && drop.To == to && drop.IsDropped(message));

    private bool IsLostInCut(SimulatedServer from, SimulatedServer to, bool isClientTraffic)
    {
        var isCut = IsCut(from.Id, to.Id);
        Lost += isCut && isClientTraffic ? 1 : 0;
        return isCut;
    }

    private bool IsLost()
    {
        var isLost = _random.Chance(Faults.LossRate);
        Lost += isLost ? 1 : 0;
        return isLost;
    }

    private TimeSpan DrawDelay()
    {
        var delay = _random.Between(Faults.MinDelay, Faults.MaxDelay);
        return _random.Chance(Faults.LongDelayRate) ? delay + _random.Between(TimeSpan.Zero, Faults.LongDelay) : delay;
    }

    /// <summary>
    /// Counts a send toward the incarnation's scheduled mid-handler crash, and crashes it before this send if the countdown
    /// reaches zero. Returns whether the incarnation is still alive.
    /// </summary>
    private bool MayStillSend(Incarnation incarnation)
    {
        if (incarnation.SendsUntilCrash > 0 && --incarnation.SendsUntilCrash == 0)
        {
            Crash(incarnation);
        }

        return incarnation.IsAlive;
    }

    private Envelope Serialize(object message)
    {
        var serializer = (SerializerWithStringManifest)world.System.Serialization.FindSerializerFor(message);
        var envelope = new Envelope(serializer, serializer.Manifest(message), serializer.ToBinary(message));
        world.Trace.Mix(Digest.Of(envelope.Bytes));
        return envelope;
    }

    /// <summary>
    /// A serialized message. A deserialized message takes ownership of its buffer, so each read gets its own copy.
    /// </summary>
    private sealed record Envelope(SerializerWithStringManifest Serializer, string Manifest, byte[] Bytes)
    {
        public object Read() => Serializer.FromBinary((byte[])Bytes.Clone(), Manifest);
    }

    /// <summary>An actor that awaits a response, and the incarnation that it belongs to.</summary>
    private sealed record Target(IActorRef Actor, Incarnation Incarnation);

    private sealed class Resolver(SimulatedNetwork network, SimulatedServer self, Incarnation incarnation) : IPeerResolver
    {
        public IActorRef Resolve(Server server) =>
            new Link(network, self, incarnation, network._servers[server.Id], null, server.Address);
    }

    /// <summary>
    /// An actor reference for one direction of a connection between two servers, owned by one incarnation of the sender.
    /// </summary>
    private sealed class Link(
        SimulatedNetwork network,
        SimulatedServer from,
        Incarnation incarnation,
        SimulatedServer to,
        Target? target,
        string? address = null) : MinimalActorRef
    {
        public override ActorPath Path { get; } = new RootActorPath(to.AkkaAddress) / "user" / to.Id.Value;

        public override IActorRefProvider Provider => network.Provider;

        protected override void TellInternal(object message, IActorRef sender) =>
            network.Send(from, incarnation, to, target, message, sender, address is null || address == to.Address);
    }
}

/// <summary>The actor reference of a simulated client. Messages sent to it travel over the simulated network.</summary>
/// <param name="world">The simulation.</param>
/// <param name="network">The network that carries the responses.</param>
/// <param name="name">The client's name.</param>
/// <param name="receive">Called when a response reaches the client.</param>
/// <param name="onSend">Called when a server sends a response, which may still be lost.</param>
internal sealed class ClientRef(
    SimulatedWorld world, SimulatedNetwork network, string name, Action<object> receive, Action? onSend = null) : MinimalActorRef
{
    public override ActorPath Path { get; } = new RootActorPath(new Address("akka.simulation", "client")) / "user" / name;

    public override IActorRefProvider Provider => ((ExtendedActorSystem)world.System).Provider;

    /// <summary>The result of <see cref="SimulatedNetwork.OnRequest"/> for this client's request.</summary>
    public Action<object>? Observer { get; set; }

    protected override void TellInternal(object message, IActorRef sender)
    {
        // A process that has crashed within a handler sends nothing more.
        if (world.Running is { IsAlive: true })
        {
            Observer?.Invoke(message);
        }

        onSend?.Invoke();
        network.Respond(world.Running, message, receive);
    }
}
