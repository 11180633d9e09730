using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Raft.Actors.Client;
using Raft.Actors.Transport.Sockets;
using Raft.Actors.Transport.Tls;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.Commands.Offline;

/// <summary>Asks the former members of a stopped server's group whether they can do without a forced recovery.</summary>
/// <param name="config">The stopped server's settings. The requests use its address and its certificate.</param>
/// <param name="group">The group's name.</param>
/// <param name="plan">The recovery.</param>
/// <param name="output">Receives the progress.</param>
internal sealed class FormerMembers(Config config, string group, RecoveryPlan plan, TextWriter output)
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a member may stay silent. It may have cached this server's previous IP address for 30 s.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(40);

    /// <summary>Whether a member that stays silent, or cannot be reached, counts as lost.</summary>
    public bool IgnoresSilent { get; init; }

    /// <summary>Returns why the group must not be recovered. If it may be, prints whom that takes for lost.</summary>
    public async Task<string?> FindObjectionAsync(TimeProvider time)
    {
        // After an earlier recovery, the members may run at their new addresses.
        var members = await Task.WhenAll(plan.Before.Configuration.Servers.Concat(plan.Next.Servers)
            .Where(server => server.Id != plan.Server).DistinctBy(static server => server.Address).Select(ProbeAsync));
        var startedAt = time.GetTimestamp();
        ActorSystem? system = null;
        RaftClient? client = null;
        try
        {
            while (true)
            {
                if (client is null && Array.FindAll(members, static member => member.IsListening) is [_, ..] listening)
                {
                    await output.WriteLineAsync($"asking   {string.Join(", ", listening.Select(static one => one.Server.Id))}");
                    system = CreateSystem();
                    var contacts = listening.Select(static member => member.Server.Address);
                    client = RaftClient.Start(system, new RaftClientSettings { Group = group, Contacts = [.. contacts] });
                }

                members = await Task.WhenAll(members.Select(member => AskAsync(client, member)));
                if (RecoveryObjections.FindQuorum(plan, members) is { } quorum)
                {
                    return quorum;
                }

                if (FindDoubt(members) is var doubt && (doubt is null || time.GetElapsedTime(startedAt) >= Timeout))
                {
                    return doubt ?? await PrintLostAsync(members);
                }

                // A name may be missing only for a moment, as when all pods restart.
                await Task.Delay(PollInterval, time);
                members = await Task.WhenAll(
                    members.Select(member => member.Unreachable is null ? Task.FromResult(member) : ProbeAsync(member.Server)));
            }
        }
        catch (Exception failure) when (failure is RaftConfigurationException or RemoteTransportException or AggregateException)
        {
            return FindDoubt(members) is { } doubt
                ? $"{doubt}. Failed to ask them: {failure.GetBaseException().Message}"
                : await PrintLostAsync(members);
        }
        finally
        {
            await (system?.Terminate() ?? Task.CompletedTask);
        }
    }

    private static async Task<FormerMember> AskAsync(RaftClient? client, FormerMember member) => member.IsListening
        && await GroupInit.AskAsync(client!, member.Server.Address, default) is { Role: not RaftRole.Recovering } status
            ? member with { Status = status }
            : member;

    /// <summary>Connects to the one address that the transport would use. A name's other addresses may lead nowhere.</summary>
    private async Task<FormerMember> ProbeAsync(Server server)
    {
        var (address, member) = (Address.Parse(server.Address), new FormerMember(server, Status: null));
        var prefersIPv6 = config.GetBoolean($"{TlsSettings.Tcp}.dns-use-ipv6", false);
        using var timeout = new CancellationTokenSource(ConnectTimeout);
        try
        {
            var endpoint = await SocketFactory.ResolvePeerAsync(address.Host!, address.Port!.Value, prefersIPv6, timeout.Token);
            using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(endpoint, timeout.Token);
            return member;
        }
        catch (SocketException refused) when (refused.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return member with { IsDown = true };
        }
        catch (SocketException failure)
        {
            return member with { Unreachable = $"it cannot be reached: {failure.Message}" };
        }
        catch (OperationCanceledException)
        {
            return member with { Unreachable = $"it has not accepted a connection within {ConnectTimeout.TotalSeconds} s" };
        }
    }

    private string? FindDoubt(FormerMember[] members) => IgnoresSilent ? null : RecoveryObjections.FindDoubt(plan, members);

    private async Task<string?> PrintLostAsync(FormerMember[] members)
    {
        foreach (var lost in RecoveryObjections.DescribeLost(plan, members))
        {
            await output.WriteLineAsync($"lost     {lost}");
        }

        return null;
    }

    private ActorSystem CreateSystem()
    {
        var own = Address.Parse(plan.NextAddress);
        var settings = ConfigurationFactory
            .ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")
            .WithFallback(RuntimeSettings.NoShutdownHook)
            .WithFallback(ListeningAddress.MissingSettings(config, own))
            .WithFallback(Section("akka", "remote"))
            .WithFallback(Section("raft", "tls"))
            .WithFallback($"raft.group = {HoconText.Quote(group)}");
        return RaftSystem.CreateClient(own.System, settings);

        // The other sections may name types and packages that only the application has.
        Config Section(string root, string name) => config.HasPath($"{root}.{name}")
            ? config.GetConfig($"{root}.{name}").Root.AtKey(name).Root.AtKey(root)
            : Config.Empty;
    }
}
