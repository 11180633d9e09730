using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.Transport.Peers;

namespace Raft.Actors.Discovery;

/// <summary>
/// Discovery through DNS: finds the servers whose names follow a numbered pattern, as the pods of a StatefulSet do. It uses
/// names rather than a service's addresses, because certificates and the configuration must outlast a pod's address.
/// </summary>
/// <param name="pattern">The value of <c>raft.discovery.hosts</c>.</param>
/// <param name="self">This server's address.</param>
/// <param name="exists">Looks up a name, and throws if DNS gives no definite response.</param>
internal sealed class NumberedHosts(string pattern, Address self, Func<string, Task<bool>> exists)
{
    private const string Setting = "raft.discovery.hosts";
    private const int MaxServers = 256;
    private const int DefaultBootstrapExpect = 3;

    // The search ends at this many missing names in a row.
    private const int MaxGap = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly ConditionalWeakTable<ActorSystem, NumberedHosts> BySystem = [];

    private volatile ClusterView _view = new(self.ToString(), []);

    /// <summary>The result of the last search.</summary>
    public ClusterView View => _view;

    private string Pattern => pattern;

    /// <summary>Returns the search that all groups of an actor system share. It runs until that system terminates.</summary>
    /// <exception cref="RaftConfigurationException">Another group has another pattern.</exception>
    public static NumberedHosts Of(ExtendedActorSystem system, string pattern)
    {
        var hosts = BySystem.GetValue(system, key =>
        {
            var created = new NumberedHosts(pattern, system.Provider.DefaultAddress, ExistsAsync);
            _ = created.RunAsync(key.WhenTerminated, key.Log);
            return created;
        });
        RaftSettings.Check(hosts.Pattern == pattern, Setting, pattern, $"another group has '{hosts.Pattern}'; use one pattern");
        return hosts;
    }

    /// <summary>
    /// Returns a server's settings, in which only the lowest numbers bootstrap. However many servers start, and however the
    /// network divides them, there is then only one set that can form a group.
    /// </summary>
    /// <exception cref="RaftConfigurationException">
    /// The settings conflict, or the server's name is not of the pattern.
    /// </exception>
    public static RaftSettings Apply(RaftSettings settings, Address self)
    {
        var pattern = settings.Discovery.Hosts;
        var number = Enumerable.Range(0, MaxServers).FirstOrDefault(candidate => HostOf(pattern, candidate) == self.Host, -1);
        RaftSettings.Check(pattern.Contains("{n}", StringComparison.Ordinal), Setting, pattern, "put {n} where the number is");
        RaftSettings.Check(number >= 0, Setting, pattern, $"this server advertises '{self.Host}'; give it a name of the pattern");
        RaftSettings.Check(
            !settings.Discovery.Enabled && settings.InitialConfiguration.IsEmpty, Setting, pattern,
            "it replaces raft.servers and raft.discovery.enabled; remove those");

        var expected = settings.Discovery.BootstrapExpect > 0 ? settings.Discovery.BootstrapExpect : DefaultBootstrapExpect;
        return settings with { Discovery = settings.Discovery with { BootstrapExpect = number < expected ? expected : 0 } };
    }

    public async Task SearchAsync()
    {
        var suffix = await ChooseSuffixAsync().ConfigureAwait(false);
        var members = ImmutableArray.CreateBuilder<ClusterMember>();
        for (int number = 0, gap = 0; number < MaxServers && gap < MaxGap; number++)
        {
            var host = HostOf(pattern, number);
            gap++;
            if (host == self.Host || await exists(host + suffix).ConfigureAwait(false))
            {
                members.Add(new ClusterMember(self.WithHost(host).ToString(), IsReachable: true));
                gap = 0;
            }
        }

        _view = new ClusterView(self.ToString(), members.ToImmutable());
    }

    private static string HostOf(string pattern, int number) =>
        pattern.Replace("{n}", number.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal);

    /// <summary>Returns whether a name is in DNS.</summary>
    /// <exception cref="SocketException">DNS gave no definite response.</exception>
    public static async Task<bool> ExistsAsync(string host)
    {
        try
        {
            return (await Dns.GetHostAddressesAsync(host).ConfigureAwait(false)).Length > 0;
        }
        catch (SocketException missing) when (missing.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData)
        {
            return false;
        }
    }

    /// <summary>
    /// Returns a dot if names must be looked up as absolute ones. The resolver appends its search domains to a missing name, and
    /// if one of them has a wildcard record, every server seems to exist.
    /// </summary>
    private async Task<string> ChooseSuffixAsync()
    {
        var unused = HostOf(pattern, MaxServers);
        if (!await exists(unused).ConfigureAwait(false))
        {
            return string.Empty;
        }

        if (await exists($"{unused}.").ConfigureAwait(false))
        {
            throw new SocketException(
                (int)SocketError.NoRecovery, $"{unused} exists, so every name does; remove the wildcard record of its zone");
        }

        return ".";
    }

    private async Task RunAsync(Task terminated, ILoggingAdapter log)
    {
        var limiter = new LogRateLimiter();
        while (!terminated.IsCompleted)
        {
            try
            {
                await SearchAsync().ConfigureAwait(false);
            }
            catch (SocketException failure)
            {
                // A partial result could omit the survivors of a group, and let empty servers bootstrap another.
                if (limiter.ShouldLog(LogRateLimiter.SystemTime, out _))
                {
                    log.Warning("failed to look up the servers {Hosts}: {Reason}", pattern, failure.Message);
                }
            }

            await Task.WhenAny(terminated, Task.Delay(Interval)).ConfigureAwait(false);
        }
    }
}
