using Akka.Serialization;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// A simulated network between nodes in one actor system. Every message passes through the real serializer and over a
/// directed link that a test can cut. Responses travel over the reverse link, as they would between processes.
/// </summary>
public sealed class TestNetwork(ActorSystem system)
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)system;
    private readonly Lock _lock = new();
    private ImmutableDictionary<ServerId, IActorRef> _nodes = ImmutableDictionary<ServerId, IActorRef>.Empty;
    private ImmutableDictionary<ServerId, string> _addresses = ImmutableDictionary<ServerId, string>.Empty;
    private ImmutableHashSet<(ServerId From, ServerId To)> _cuts = [];
    private ImmutableList<IPeerMessage> _delivered = [];
    private volatile Func<IPeerMessage, bool>? _drops;

    /// <summary>The delivered messages that matched <see cref="Records"/>, in order.</summary>
    internal ImmutableList<IPeerMessage> Delivered => _delivered;

    /// <summary>The filter that selects the messages to record in <see cref="Delivered"/>.</summary>
    internal Func<IPeerMessage, bool> Records { get; set; } = static _ => false;

    /// <summary>
    /// A transformation applied to each message in transit, to simulate a sender with another library version.
    /// </summary>
    internal Func<IPeerMessage, IPeerMessage> Rewrites { get; set; } = static message => message;

    /// <summary>Replaces the serializer on the way from one server to another, to simulate another wire format.</summary>
    internal Func<ServerId, ServerId, object, object>? Transcodes { get; set; }

    /// <summary>Creates the peer resolver for a server's node.</summary>
    internal IPeerResolver ResolverOf(ServerId self) => new Resolver(this, self);

    /// <summary>Registers the actor that receives a server's messages.</summary>
    public void Attach(ServerId server, IActorRef node)
    {
        lock (_lock)
        {
            _nodes = _nodes.SetItem(server, node);
        }
    }

    /// <summary>Makes a server reachable only at the given address. Messages sent to any other address are dropped.</summary>
    public void Move(ServerId server, string address)
    {
        lock (_lock)
        {
            _addresses = _addresses.SetItem(server, address);
        }
    }

    /// <summary>Cuts the link between two servers in one direction.</summary>
    public void Cut(ServerId from, ServerId to)
    {
        lock (_lock)
        {
            _cuts = _cuts.Add((from, to));
        }
    }

    /// <summary>Cuts every link between the two sides, in both directions.</summary>
    public void Partition(ServerId[] oneSide, ServerId[] otherSide)
    {
        foreach (var one in oneSide)
        {
            foreach (var other in otherSide)
            {
                Cut(one, other);
                Cut(other, one);
            }
        }
    }

    /// <summary>Partitions a server from all others.</summary>
    public void Isolate(ServerId server) => Partition([server], [.. _nodes.Keys.Where(other => other != server)]);

    /// <summary>Restores the link between two servers, in both directions.</summary>
    public void Reconnect(ServerId one, ServerId other)
    {
        lock (_lock)
        {
            _cuts = _cuts.Remove((one, other)).Remove((other, one));
        }
    }

    /// <summary>Drops the messages that match a condition until <see cref="Heal"/> is called.</summary>
    internal void Drop(Func<IPeerMessage, bool> condition) => _drops = condition;

    /// <summary>Restores every link and stops dropping messages.</summary>
    public void Heal()
    {
        lock (_lock)
        {
            _cuts = [];
        }

        _drops = null;
    }

    private void Send(ServerId from, ServerId to, IActorRef? target, object message, IActorRef sender)
    {
        if (_cuts.Contains((from, to)) || (message is IPeerMessage peerMessage && _drops?.Invoke(peerMessage) == true))
        {
            return;
        }

        var receiver = target ?? _nodes.GetValueOrDefault(to, ActorRefs.Nobody);
        var rewritten = message is IPeerMessage sent ? Rewrites(sent) : message;
        var received = Transcodes?.Invoke(from, to, rewritten) ?? ThroughSerializer(rewritten);
        if (received is IPeerMessage delivered && Records(delivered))
        {
            lock (_lock)
            {
                _delivered = _delivered.Add(delivered);
            }
        }

        receiver.Tell(received, sender.IsNobody() ? sender : new Link(this, to, from, sender));
    }

    private object ThroughSerializer(object message)
    {
        var serializer = (SerializerWithStringManifest)_system.Serialization.FindSerializerFor(message);
        return serializer.FromBinary(serializer.ToBinary(message), serializer.Manifest(message));
    }

    private sealed class Resolver(TestNetwork network, ServerId self) : IPeerResolver
    {
        public IActorRef Resolve(Server server) => new Link(network, self, server.Id, null, server.Address);
    }

    /// <summary>
    /// A directed link between two servers. It delivers to the target's node, or to one of its actors that awaits a response.
    /// </summary>
    private sealed class Link(
        TestNetwork network, ServerId from, ServerId to, IActorRef? target, string? address = null) : MinimalActorRef
    {
        public override ActorPath Path { get; } =
            target?.Path ?? new RootActorPath(new Address("akka.test", "raft")) / "user" / to.Value;

        public override IActorRefProvider Provider => network._system.Provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (address is null || network._addresses.GetValueOrDefault(to, address) == address)
            {
                network.Send(from, to, target, message, sender);
            }
        }
    }
}
