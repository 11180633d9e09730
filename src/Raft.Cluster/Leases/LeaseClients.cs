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
/// The clients that an actor system's leases share: leases with the same settings are renewed by one command. A client starts
/// with the first lease that is acquired.
/// </summary>
internal sealed class LeaseClients : IExtension
{
    private const string Resolver = "akka.cluster.split-brain-resolver";

    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<LeaseGroup, Lazy<CoordinationClient>> _clients = new();
    private int _started;
    private RaftLease? _resolversLease;
    private IActorRef? _departure;

    private LeaseClients(ExtendedActorSystem system)
    {
        _system = system;

        // As late as it can be: a lease's holder gives it back by itself before, except for the split brain resolver.
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "raft-leases", StopAsync);
    }

    public static LeaseClients Get(ActorSystem system) => system.WithExtension<LeaseClients, Provider>();

    /// <summary>Checks a lease's settings, and returns what finds or starts its client.</summary>
    /// <exception cref="Actors.Settings.RaftConfigurationException">A setting is wrong.</exception>
    public Func<CoordinationClient> ClientOf(LeaseSettings settings)
    {
        var group = LeaseGroup.Read(settings, _system.Settings.Config, RaftRuntime.SettingsOf(_system));
        var client = _clients.GetOrAdd(group, _ => new Lazy<CoordinationClient>(() => Start(group)));
        return () => client.Value;
    }

    /// <summary>Remembers a lease if it is the split brain resolver's, which Akka never gives back when it stops.</summary>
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
            _resolversLease = lease;
        }
    }

    private CoordinationClient Start(LeaseGroup group)
    {
        var number = Interlocked.Increment(ref _started);
        if (number == 1 && _resolversLease is not null)
        {
            _departure = _system.SystemActorOf(Props.Create(static () => new Departure()), "raft-departure");
        }

        var own = _system.Provider.DefaultAddress.ToString();
        if (group.UsesRuntime())
        {
            // A holder replaces an earlier one with the same address at once, so no two live holders may share it. The runtime's
            // address is unique, because servers connect to it. Without remoting nothing tells two actor systems apart.
            var runtime = RaftRuntime.Of(_system);
            var settings = group.ToSettings($"{own} {((ExtendedActorSystem)runtime.ActorSystem).Provider.DefaultAddress}");
            return runtime.CreateLockClient(
                _system.Provider.DefaultAddress.HasGlobalScope ? settings : settings with { Address = null });
        }

        var client = RaftClient.Start(
            _system,
            new RaftClientSettings { Group = group.Name, Contacts = group.ContactsFrom(own), Timeout = group.OperationTimeout },
            string.Create(CultureInfo.InvariantCulture, $"raft-leases-{group.Name}-{number}"));
        return new CoordinationClient(client, group.ToSettings(own));
    }

    private async Task<Done> StopAsync()
    {
        try
        {
            await HandOnAsync().ConfigureAwait(false);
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
    /// The members that stay need the resolver's lease when the next one of them dies; without it they all down themselves. They
    /// need it no sooner than they have noticed a death and waited until the cluster was stable. Until then it stays taken: on
    /// the other side of a split, somebody may still be about to ask for it. A member that was downed gives nothing back: the
    /// others rely on the lease being out of its side's reach, or of theirs.
    /// </summary>
    private async Task HandOnAsync()
    {
        if (_resolversLease is { } lease
            && _departure is { } departure
            && await departure.Ask<bool>(new Departure.Question(), TimeSpan.FromSeconds(1)).ConfigureAwait(false))
        {
            var config = _system.Settings.Config;
            var noticed = config.GetTimeSpan("akka.cluster.failure-detector.acceptable-heartbeat-pause");
            await lease.HandOnAsync(noticed + config.GetTimeSpan($"{Resolver}.stable-after")).ConfigureAwait(false);
        }
    }

    private sealed class Provider : ExtensionIdProvider<LeaseClients>
    {
        public override LeaseClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
