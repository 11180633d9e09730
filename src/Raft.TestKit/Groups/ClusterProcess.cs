using System.Net;
using System.Net.Sockets;
using Akka.Remote;
using Akka.Remote.Transport;
using Raft.Hosting;
using static Akka.Remote.Transport.ThrottleTransportAdapter;

namespace Raft.TestKit.Groups;

/// <summary>One process of a <see cref="RaftTestCluster"/>. It keeps its address and its files when it is restarted.</summary>
/// <param name="name">The process's name, which is its server ID if it has servers.</param>
/// <param name="address">The address of its actor system.</param>
/// <param name="start">Starts its runtime.</param>
internal sealed class ClusterProcess(string name, Address address, Func<RaftRuntime> start)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(2);

    public string Name => name;

    public Address Address => address;

    /// <summary>The servers and clients; null while the process is not running.</summary>
    public RaftRuntime? Runtime { get; private set; }

    public bool IsIsolated { get; set; }

    /// <summary>The processes to which a cut link drops this one's messages.</summary>
    public HashSet<ClusterProcess> CutTo { get; } = [];

    public static List<Address> FindFreeAddresses(int count)
    {
        // All sockets stay bound until the last has its port, so that no port is chosen twice.
        var listeners = Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)).ToList();
        listeners.ForEach(static listener => listener.Start());
        var addresses = listeners.ConvertAll(static listener =>
            new Address("akka.trttl.tcp", "raft", "127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port));
        listeners.ForEach(static listener => listener.Dispose());
        return addresses;
    }

    public bool Reaches(ClusterProcess other) => other == this || !(IsIsolated || other.IsIsolated || CutTo.Contains(other));

    /// <summary>Returns whether both processes run, and reach each other.</summary>
    public bool IsConnectedTo(ClusterProcess other) =>
        Runtime is not null && other.Runtime is not null && Reaches(other) && other.Reaches(this);

    public void Start() => Runtime ??= start();

    /// <summary>Stops the process without a last message to the others.</summary>
    public async Task KillAsync(IEnumerable<ClusterProcess> others)
    {
        if (Runtime is not { } runtime)
        {
            return;
        }

        foreach (var other in others)
        {
            await ThrottleAsync(other, Direction.Both, Blackhole.Instance).ConfigureAwait(false);
        }

        Runtime = null;
        await runtime.KillAsync().ConfigureAwait(false);
    }

    /// <summary>Makes this end of a link drop what the cuts say. Both ends do, so that a cut outlasts a restart of one.</summary>
    public async Task ApplyCutsAsync(ClusterProcess other)
    {
        var sends = Reaches(other);
        if (sends == other.Reaches(this))
        {
            await ThrottleAsync(other, Direction.Both, sends ? Unthrottled.Instance : Blackhole.Instance).ConfigureAwait(false);
            return;
        }

        // A new connection gets only the last mode that was set.
        await ThrottleAsync(other, sends ? Direction.Send : Direction.Receive, Unthrottled.Instance).ConfigureAwait(false);
        await ThrottleAsync(other, sends ? Direction.Receive : Direction.Send, Blackhole.Instance).ConfigureAwait(false);
    }

    /// <summary>Closes the connections to a process. One whose handshake was dropped would block the link for 15 s.</summary>
    public Task DisconnectAsync(ClusterProcess other) => ManageAsync(new ForceDisassociate(other.Address));

    /// <summary>Returns whether the server of another process responds to this one.</summary>
    public async Task<bool> GetsResponseFromAsync(ClusterProcess server)
    {
        var client = Runtime!.GetClient(Runtime.Builder.Groups[0].Name).Actor;
        var request = new AddressedRequest(server.Address.ToString(), new GetLeader());
        return await TryAskAsync(client, request).ConfigureAwait(false) is not null;
    }

    /// <summary>Sends a request to this process's server of a group. Returns null if there is no response in time.</summary>
    public Task<object?> TryAskAsync(string group, IRaftRequest request) =>
        Runtime is null ? Task.FromResult<object?>(null) : TryAskAsync(Runtime.GetServer(group), request);

    private static async Task<object?> TryAskAsync(IActorRef actor, object request)
    {
        try
        {
            return await actor.Ask<object>(request, AskTimeout).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private Task ThrottleAsync(ClusterProcess other, Direction direction, ThrottleMode mode) =>
        ManageAsync(new SetThrottle(other.Address, direction, mode));

    private async Task ManageAsync(object command)
    {
        if (Runtime is null)
        {
            return;
        }

        var transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)Runtime.ActorSystem).Provider).Transport;
        if (!await transport.ManagementCommand(command).ConfigureAwait(false))
        {
            throw new InvalidOperationException(
                $"Akka.Remote failed to throttle a link of {name}; remove your own setting of applied-adapters.");
        }
    }
}
