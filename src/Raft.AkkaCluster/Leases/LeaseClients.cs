using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Akka;
using Akka.Actor;
using Akka.Coordination;
using Raft.Hosting;
using Raft.Locks;

namespace Raft.AkkaCluster.Leases;

/// <summary>
/// The coordination clients shared by an actor system's Akka leases. Leases with the same settings share a client, so one
/// command renews them all. A client starts when its first lease is acquired.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Akka never disposes an extension; the token source has no timer.")]
internal sealed class LeaseClients : IExtension
{
    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<LeaseGroup, Lazy<CoordinationClient>> _clients = new();
    private readonly CancellationTokenSource _leaving = new();
    private int _started;

    private LeaseClients(ExtendedActorSystem system)
    {
        _system = system;

        // Until this phase, a shard may have to start here for the messages that the process still handles.
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseClusterLeave, "raft-leases-leaving", async () =>
        {
            await _leaving.CancelAsync().ConfigureAwait(false);
            return Done.Instance;
        });

        // Stop in the last possible phase. Lease holders release their leases earlier.
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "raft-leases", StopAsync);
    }

    public static LeaseClients Get(ActorSystem system) => system.WithExtension<LeaseClients, Provider>();

    /// <summary>Validates a lease's settings, and returns a function that gets or starts its client.</summary>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public Func<CoordinationClient> ClientOf(LeaseSettings settings)
    {
        var group = LeaseGroup.Read(settings, _system.Settings.Config, RaftRuntime.SettingsOf(_system));
        var client = _clients.GetOrAdd(group, _ => new Lazy<CoordinationClient>(() =>
        {
            var started = Start(group);
            started.StopAcquiringOn(_leaving.Token);
            return started;
        }));
        return () => client.Value;
    }

    private CoordinationClient Start(LeaseGroup group)
    {
        var number = Interlocked.Increment(ref _started);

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
        foreach (var client in _clients.Values.Where(static client => client.IsValueCreated))
        {
            await client.Value.StopAsync(isLeaving: false).ConfigureAwait(false);
        }

        return Done.Instance;
    }

    private sealed class Provider : ExtensionIdProvider<LeaseClients>
    {
        public override LeaseClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
