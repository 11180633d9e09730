using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Akka.Configuration;
using Akka.Coordination;
using Raft.Actors.Settings;
using Raft.Coordination.Client;
using Raft.Hosting;

namespace Raft.Cluster.Leases;

/// <summary>The group that keeps a lease, and how: what a lease's section in HOCON says.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="Contacts">Addresses of its servers, separated by spaces; empty for the locks of the Raft builder.</param>
/// <param name="TimeToLive">When others get what a dead process held.</param>
/// <param name="RenewalInterval">How often it is renewed.</param>
/// <param name="OperationTimeout">How long an answer may take.</param>
/// <param name="MaxClockDrift">By how much clocks may differ in speed.</param>
internal sealed record LeaseGroup(
    string Name,
    string Contacts,
    TimeSpan TimeToLive,
    TimeSpan RenewalInterval,
    TimeSpan OperationTimeout,
    double MaxClockDrift)
{
    public bool UsesRuntime() => Contacts.Length == 0;

    /// <param name="settings">The lease's settings.</param>
    /// <param name="system">The configuration of the actor system, which may have a server of the group.</param>
    /// <param name="runtime">The system's runtime, whose locks hold a lease that names neither a group nor contacts.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong.</exception>
    public static LeaseGroup Read(LeaseSettings settings, Config system, RuntimeSettings? runtime = null)
    {
        var lease = settings.LeaseConfig;
        var times = settings.TimeoutSettings;
        var name = lease.GetString("group", string.Empty);
        var contacts = lease.GetStringList("contacts", []);
        var locks = name.Length == 0 && contacts.Count == 0 ? runtime?.Builder.Locks?.Group : null;
        var own = locks is not null ? runtime!.IsClientOnly ? null : RaftSettings.Create(runtime.Config, locks)
            : system.GetString("raft.server-id", string.Empty).Length == 0 ? null
            : name.Length > 0 ? RaftSettings.Create(system, name)
            : RaftSettings.Create(system);
        if (contacts.Count == 0 && locks is null)
        {
            contacts = own is not { InitialConfiguration.IsEmpty: false }
                ? throw new RaftConfigurationException(
                    $"Lease '{settings.LeaseName}': contacts = []: list addresses of the group's servers, such as "
                    + "akka.tcp://raft@10.0.0.1:4053, or call AddLocks on the Raft builder")
                : [.. own.InitialConfiguration.Servers.Select(static server => server.Address)];
        }

        if (own is not null)
        {
            CheckTimes(settings.LeaseName, times.OperationTimeout, own);
        }

        var group = new LeaseGroup(
            name.Length > 0 ? name : own?.Group ?? RaftSettings.DefaultConfig().GetString("raft.group"),
            string.Join(' ', contacts),
            times.HeartbeatTimeout,
            times.HeartbeatInterval,
            times.OperationTimeout,
            lease.GetDouble("max-clock-drift", new CoordinationSettings().MaxClockDrift));
        group.ToSettings(string.Empty).Validate();
        return group;
    }

    /// <summary>
    /// The servers that a client asks: this system's own server first, if there is one, because it needs no connection.
    /// </summary>
    public ImmutableArray<string> ContactsFrom(string own)
    {
        var all = Contacts.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return all.Contains(own) ? [own, .. all.Where(contact => contact != own)] : [.. all];
    }

    public CoordinationSettings ToSettings(string own) => new()
    {
        TimeToLive = TimeToLive,
        RenewalInterval = RenewalInterval,
        RequestTimeout = OperationTimeout,
        MaxClockDrift = MaxClockDrift,

        // An actor system has a client for each set of settings. They must not take one another's place.
        Address = $"{own}#{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(ToString()))).AsSpan(0, 8)}",
    };

    /// <summary>A dead leader must be noticed, and another one elected; and the first election may fail.</summary>
    public static void CheckTimes(string lease, TimeSpan operationTimeout, RaftSettings group)
    {
        var election = 2 * (group.HeartbeatTimeout + group.ElectionTimeout);
        if (operationTimeout < election)
        {
            throw new RaftConfigurationException(
                $"Lease '{lease}': lease-operation-timeout = {operationTimeout}: the group may need {election} to elect "
                + $"a leader (raft.heartbeat-timeout = {group.HeartbeatTimeout}, "
                + $"raft.election-timeout = {group.ElectionTimeout}); use more");
        }
    }
}
