using System.Collections.Immutable;
using System.Net;
using Akka.Actor;
using Raft.Actors.Health;
using Raft.Actors.Model;
using Raft.Actors.Protocol;
using Raft.Host.Access;
using Raft.Host.Dashboard;

namespace Raft.Host.Http;

/// <summary>The dashboard's data: <c>/dashboard</c>. The page itself is <see cref="DashboardPage"/>.</summary>
/// <param name="history">The actor that remembers it.</param>
/// <param name="health">Knows the disk.</param>
/// <param name="settings">The settings.</param>
/// <param name="groups">The names of this server's groups, if it has several.</param>
internal sealed class DashboardEndpoints(
    IActorRef history, ServerHealth health, HttpFrontSettings settings, ImmutableArray<string> groups)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(3);

    private readonly AccessCheck _access = new(settings.Users);

    public void Map(IEndpointRouteBuilder routes) => routes.MapGet("/dashboard", (RequestDelegate)ShowAsync);

    /// <summary>
    /// Where a server's own page is: at the address in <c>host.http-addresses</c>, or else on the server's machine at the port
    /// that this one has. That is a guess, and there is none where several servers are on a machine, or HTTP is for this machine
    /// alone.
    /// </summary>
    internal static Uri? PageOf(Server server, Configuration configuration, HttpFrontSettings settings)
    {
        if (settings.HttpAddresses.TryGetValue(server.Id.Value, out var known))
        {
            return known;
        }

        var host = HostOf(server);
        var isGuess = host is not null && configuration.Servers.Count(other => HostOf(other) == host) == 1
            && (settings.Endpoint.Address is not { } address || !IPAddress.IsLoopback(address));
        var scheme = settings.Endpoint.IsSecure ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;
        return isGuess ? new UriBuilder(scheme, host, settings.Endpoint.Port).Uri : null;
    }

    private static string? HostOf(Server server) => Address.TryParse(server.Address, out var address) ? address.Host : null;

    private static object Show(Server server, RaftStatus? leader, Uri? page)
    {
        var leads = leader?.ServerId == server.Id;
        var follower = leader?.Followers.FirstOrDefault(one => one.ServerId == server.Id);
        return new
        {
            Id = server.Id.Value,
            server.Address,
            Page = page,
            Votes = server.Suffrage == Suffrage.Voter,
            Role = leads ? "leader"
                : leader is null ? "unknown"
                : follower?.LastContact < LongestSilence ? "follower"
                : "silent",
            MatchIndex = leads ? leader!.DurableIndex : follower?.MatchIndex,
            LastContactMs = (long?)follower?.LastContact?.TotalMilliseconds,
            Software = leads ? leader!.Software : follower?.Software,
            Snapshot = follower?.Transfer is { } transfer ? new { transfer.BytesSent, transfer.Bytes, transfer.Percent } : null,
        };
    }

    private async Task ShowAsync(HttpContext context)
    {
        GroupHistory known;
        try
        {
            known = await history.Ask<GroupHistory>(GetHistory.Instance, Patience, context.RequestAborted);
        }
        catch (AskTimeoutException)
        {
            const string Busy = "this server is too busy to say how the group is, or it stops";
            await JsonAnswer.ErrorAsync(context, StatusCodes.Status503ServiceUnavailable, Busy, Outcome.NotDone);
            return;
        }

        var (own, leader) = (known.Own, known.Leader);
        var latest = leader ?? own;
        var disk = health.DiskRoom();
        context.Response.Headers.CacheControl = "no-store";
        await JsonAnswer.WriteAsync(context, StatusCodes.Status200OK, new
        {
            Now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            latest?.Group,
            Groups = groups.IsEmpty ? null : groups.ToArray(),
            Server = own?.ServerId.Value,
            own?.NotServing,

            // A server that waits to be added has an empty log.
            WasRemoved = own is { LastLogIndex: > 0 } && !own.Configuration.Contains(own.ServerId),
            Leader = leader?.ServerId.Value,
            latest?.Term,
            latest?.CommitIndex,
            own?.LastApplied,
            own?.FirstLogIndex,
            own?.LastLogIndex,
            Snapshot = own?.Snapshot is { Index: > 0 } snapshot ? new { snapshot.Index, snapshot.Size } : null,
            Restore = own?.Restore is { } restore ? new { restore.BytesTaken, restore.Bytes } : null,
            Disk = disk is { } room ? new { room.Free, room.Total } : null,
            MayOperate = _access.Of(
                Role.Operate, context.Request.Headers.Authorization.ToString(), context.Connection.ClientCertificate) is null,
            Members = latest?.Configuration.Servers.Select(server =>
                Show(server, leader, PageOf(server, latest.Configuration, settings))),
            Moments = known.Moments.Select(static moment => new
            {
                Time = moment.Time.ToUnixTimeMilliseconds(),
                moment.CommitIndex,
                moment.Leader,
                MedianMs = moment.Times?.Median.TotalMilliseconds,
                SlowestMs = moment.Times?.Slowest.TotalMilliseconds,
            }),
            Events = known.Events.Select(static one => new { Time = one.Time.ToUnixTimeMilliseconds(), one.Text, one.IsWarning }),
        });
    }
}
