using System.Collections.Concurrent;
using System.Globalization;
using Akka;
using Akka.Actor;
using Akka.Cluster.SBR;
using Akka.Coordination;
using Raft.Actors.Client;
using Raft.Coordination.Client;
using Raft.Hosting;

namespace Raft.Cluster.Leases;

/// <summary>
/// The coordination clients shared by an actor system's Akka leases. Leases with the same settings share a client, so one
/// command renews them all. A client starts when its first lease is acquired.
/// </summary>
internal sealed class LeaseClients : IExtension
{
    private const string Resolver = "akka.cluster.split-brain-resolver";

    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<LeaseGroup, Lazy<CoordinationClient>> _clients = new();
    private int _started;
    private RaftLease? _resolverLease;
    private IActorRef? _leaveTracker;

    private LeaseClients(ExtendedActorSystem system)
    {
        _system = system;

        // Stop in the last possible phase. All lease holders except the split brain resolver release their leases earlier.
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "raft-leases", StopAsync);
    }

    public static LeaseClients Get(ActorSystem system) => system.WithExtension<LeaseClients, Provider>();

    /// <summary>Validates a lease's settings, and returns a function that gets or starts its client.</summary>
    /// <exception cref="Actors.Settings.RaftConfigurationException">A setting is invalid.</exception>
    public Func<CoordinationClient> ClientOf(LeaseSettings settings)
    {
        var group = LeaseGroup.Read(settings, _system.Settings.Config, RaftRuntime.SettingsOf(_system));
        var client = _clients.GetOrAdd(group, _ => new Lazy<CoordinationClient>(() => Start(group)));
        return () => client.Value;
    }

    /// <summary>
    /// Records a lease if it belongs to the split brain resolver, because Akka never releases that lease on shutdown.
    /// </summary>
    public void Add(RaftLease lease)
    {
        var config = _system.Settings.Config;
        if (config.GetString($"{Resolver}.active-strategy", string.Empty) != SplitBrainResolverSettings.LeaseMajorityName)
        {
            return;
        }

        var resolver = new SplitBrainResolverSettings(config).LeaseMajoritySettings;
        if (lease.Settings.LeaseName == resolver.SafeLeaseName(_system.Name))
        {
            _resolverLease = lease;
        }
    }

    private CoordinationClient Start(LeaseGroup group)
    {
        var number = Interlocked.Increment(ref _started);
        if (number == 1 && _resolverLease is not null)
        {
            _leaveTracker = _system.SystemActorOf(Props.Create(static () => new GracefulLeaveTracker()), "raft-departure");
        }

        var localAddress = _system.Provider.DefaultAddress.ToString();
        if (group.UsesRuntime())
        {
            // A holder immediately replaces an earlier holder with the same address, so two live holders must never share
            // one. The runtime's address is unique, because servers connect to it. Without remoting, two actor systems cannot
            // be distinguished, so no address is used.
            var runtime = RaftRuntime.Of(_system);
            var settings = group.ToSettings(
                $"{localAddress} {((ExtendedActorSystem)runtime.ActorSystem).Provider.DefaultAddress}");
            return runtime.CreateLockClient(
                _system.Provider.DefaultAddress.HasGlobalScope ? settings : settings with { Address = null });
        }

        var client = RaftClient.Start(
            _system,
            new RaftClientSettings
            {
                Group = group.Name,
                Contacts = group.ContactsFrom(localAddress),
                Timeout = group.OperationTimeout,
            },
            string.Create(CultureInfo.InvariantCulture, $"raft-leases-{group.Name}-{number}"));
        return new CoordinationClient(client, group.ToSettings(localAddress));
    }

    private async Task<Done> StopAsync()
    {
        try
        {
            await ExpireResolverLeaseAsync().ConfigureAwait(false);
        }
        finally
        {
            foreach (var client in _clients.Values.Where(static client => client.IsValueCreated))
            {
                await client.Value.StopAsync(isLeaving: false).ConfigureAwait(false);
            }
        }

        return Done.Instance;
    }

    /// <summary>
    /// Shortens the split brain resolver's lease after this member has left the cluster gracefully. The remaining members
    /// must be able to acquire the lease when the next member fails, or they all down themselves. They need it only after
    /// detecting that failure and waiting for <c>stable-after</c>, so it stays held that long: the other side of a network
    /// partition may still try to acquire it.
    /// </summary>
    /// <remarks>
    /// A member that was downed does not release the lease: the resolver relies on only one side being able to hold it.
    /// </remarks>
    private async Task ExpireResolverLeaseAsync()
    {
        if (_resolverLease is { } lease
            && _leaveTracker is { } leaveTracker
            && await leaveTracker.Ask<bool>(new GracefulLeaveTracker.HasLeftGracefully(), TimeSpan.FromSeconds(1))
                .ConfigureAwait(false))
        {
            var config = _system.Settings.Config;
            var detectionTime = config.GetTimeSpan("akka.cluster.failure-detector.acceptable-heartbeat-pause");
            await lease.ExpireAfterAsync(detectionTime + config.GetTimeSpan($"{Resolver}.stable-after")).ConfigureAwait(false);
        }
    }

    private sealed class Provider : ExtensionIdProvider<LeaseClients>
    {
        public override LeaseClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
