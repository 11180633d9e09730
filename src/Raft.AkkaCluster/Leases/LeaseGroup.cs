using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Akka.Configuration;
using Akka.Coordination;
using Raft.Hosting;
using Raft.Locks;

namespace Raft.AkkaCluster.Leases;

/// <summary>The settings of an Akka lease, parsed from its HOCON section.</summary>
/// <param name="Name">The name of the group that stores the lease.</param>
/// <param name="Contacts">
/// The addresses of the group's servers, separated by spaces; empty to use the Raft builder's lock group.
/// </param>
/// <param name="TimeToLive">How long a lease stays held after its holder dies.</param>
/// <param name="RenewalInterval">How often the lease is renewed.</param>
/// <param name="OperationTimeout">The timeout for each lease operation.</param>
/// <param name="MaxClockDrift">The maximum relative difference between clock rates.</param>
internal sealed record LeaseGroup(
    string Name,
    string Contacts,
    TimeSpan TimeToLive,
    TimeSpan RenewalInterval,
    TimeSpan OperationTimeout,
    double MaxClockDrift)
{
    public bool UsesRuntime() => Contacts.Length == 0;

    /// <summary>Reads and validates a lease's settings.</summary>
    /// <param name="settings">Akka's settings for the lease.</param>
    /// <param name="system">The configuration of the actor system, which may itself run a server of the group.</param>
    /// <param name="runtime">
    /// The actor system's Raft runtime, whose lock group stores a lease that specifies neither a group nor contacts.
    /// </param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static LeaseGroup Read(LeaseSettings settings, Config system, RuntimeSettings? runtime = null)
    {
        var lease = settings.LeaseConfig;
        var timeouts = settings.TimeoutSettings;
        var name = lease.GetString("group", string.Empty);
        var contacts = lease.GetStringList("contacts", []);
        var locks = name.Length == 0 && contacts.Count == 0 ? runtime?.Builder.Locks?.Group : null;
        var serverSettings = locks is not null ? runtime!.IsClientOnly ? null : RaftSettings.Create(runtime.Config, locks)
            : system.GetString("raft.server-id", string.Empty).Length == 0 ? null
            : name.Length > 0 ? RaftSettings.Create(system, name)
            : RaftSettings.Create(system);
        if (contacts.Count == 0 && locks is null)
        {
            contacts = serverSettings is not { InitialConfiguration.IsEmpty: false }
                ? throw new RaftConfigurationException(
                    $"Lease '{settings.LeaseName}': contacts = []: list addresses of the group's servers, such as "
                    + "akka.tcp://raft@10.0.0.1:4053, or call AddLocks on the Raft builder")
                : [.. serverSettings.InitialConfiguration.Servers.Select(static server => server.Address)];
        }

        if (serverSettings is not null)
        {
            ValidateOperationTimeout(settings.LeaseName, timeouts.OperationTimeout, serverSettings);
        }

        var group = new LeaseGroup(
            name.Length > 0 ? name : serverSettings?.Group ?? RaftSettings.DefaultConfig().GetString("raft.group"),
            string.Join(' ', contacts),
            timeouts.HeartbeatTimeout,
            timeouts.HeartbeatInterval,
            timeouts.OperationTimeout,
            lease.GetDouble("max-clock-drift", new CoordinationSettings().MaxClockDrift));
        group.ToSettings(string.Empty).Validate();
        return group;
    }

    /// <summary>
    /// Returns the contact addresses with the local server first, if there is one, because it needs no network connection.
    /// </summary>
    public ImmutableArray<string> ContactsFrom(string localAddress)
    {
        var all = Contacts.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return all.Contains(localAddress) ? [localAddress, .. all.Where(contact => contact != localAddress)] : [.. all];
    }

    public CoordinationSettings ToSettings(string localAddress) => new()
    {
        TimeToLive = TimeToLive,
        RenewalInterval = RenewalInterval,
        RequestTimeout = OperationTimeout,
        MaxClockDrift = MaxClockDrift,

        // An actor system has one coordination client per set of lease settings. The hash gives each client a distinct owner
        // address, because the coordinator treats an earlier owner at the same address as dead.
        Address = $"{localAddress}#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(ToString()))).AsSpan(0, 8)}",
    };

    /// <summary>
    /// Checks that the operation timeout is long enough to detect a failed leader and elect a new one, even if the first
    /// election fails.
    /// </summary>
    public static void ValidateOperationTimeout(string lease, TimeSpan operationTimeout, RaftSettings group)
    {
        var election = 2 * (group.HeartbeatTimeout + group.ElectionTimeout);
        if (operationTimeout < election)
        {
            throw new RaftConfigurationException(
                $"Lease '{lease}': lease-operation-timeout = {operationTimeout}: the group may need {election} to elect a "
                + $"leader (raft.heartbeat-timeout = {group.HeartbeatTimeout}, raft.election-timeout = "
                + $"{group.ElectionTimeout}); increase the timeout");
        }
    }
}
