using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Raft.Actors.Client;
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

    /// <summary>Whether a member that stays silent counts as lost.</summary>
    public bool IgnoresSilent { get; init; }

    /// <summary>Returns why the group must not be recovered; null if it may.</summary>
    public async Task<string?> FindObjectionAsync(TimeProvider time)
    {
        // After an earlier recovery, the members may run at their new addresses.
        var others = plan.Before.Configuration.Servers.Concat(plan.Next.Servers)
            .Where(server => server.Id != plan.Server).DistinctBy(static server => server.Address).ToList();
        var areListening = await Task.WhenAll(others.Select(IsListeningAsync));
        ListeningMember[] members =
            [.. others.Where((_, position) => areListening[position]).Select(static server => new ListeningMember(server, null))];
        if (members.Length == 0)
        {
            return null;
        }

        await output.WriteLineAsync($"asking   {string.Join(", ", members.Select(static member => member.Server.Id))}");
        ActorSystem? system = null;
        try
        {
            system = CreateSystem();
            return await AskAsync(system, members, time);
        }
        catch (Exception failure) when (failure is RaftConfigurationException or RemoteTransportException or AggregateException)
        {
            return FindDoubt(members) is { } doubt ? $"{doubt}. Failed to ask them: {failure.GetBaseException().Message}" : null;
        }
        finally
        {
            await (system?.Terminate() ?? Task.CompletedTask);
        }
    }

    private static async Task<bool> IsListeningAsync(Server server)
    {
        var address = Address.Parse(server.Address);
        using var timeout = new CancellationTokenSource(ConnectTimeout);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address.Host!.Trim('[', ']'), address.Port!.Value, timeout.Token);
            return true;
        }
        catch (Exception failure) when (failure is SocketException or OperationCanceledException)
        {
            // This is how a lost server looks.
            return false;
        }
    }

    private string? FindDoubt(ListeningMember[] members) => IgnoresSilent ? null : RecoveryObjections.FindDoubt(plan, members);

    private async Task<string?> AskAsync(ActorSystem system, ListeningMember[] members, TimeProvider time)
    {
        var contacts = members.Select(static member => member.Server.Address);
        var client = RaftClient.Start(system, new RaftClientSettings { Group = group, Contacts = [.. contacts] });
        var startedAt = time.GetTimestamp();
        while (true)
        {
            members = await Task.WhenAll(members.Select(async member =>
                await GroupInit.AskAsync(client, member.Server.Address, default) is { Role: not RaftRole.Recovering } status
                    ? member with { Status = status }
                    : member));
            if (RecoveryObjections.FindQuorum(plan, members) is { } quorum)
            {
                return quorum;
            }

            if (FindDoubt(members) is var doubt && (doubt is null || time.GetElapsedTime(startedAt) >= Timeout))
            {
                return doubt;
            }

            await Task.Delay(PollInterval, time);
        }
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
