using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The operator endpoints for membership and leadership transfer: <c>/members</c>, <c>/members/{id}</c> and <c>/leader</c>.
/// </summary>
internal sealed class MemberEndpoints(RaftGateway gateway, ActorSystem system, EndpointSettings settings)
{
    /// <summary>
    /// The timeout for a membership change. Adding a voter completes only after it has caught up, so this exceeds the default
    /// of <c>AddVoter.CatchUpTimeout</c>.
    /// </summary>
    public static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(90);

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, MemberEndpoints> resolve)
    {
        routes.MapGet("/members", context => resolve(context).ListAsync(context));
        routes.MapPut("/members/{id}", context => resolve(context).ChangeAsync(context, resolve(context).Add));
        routes.MapDelete("/members/{id}", context => resolve(context).ChangeAsync(context, Remove));
        routes.MapPost("/members/{id}/promote", context => resolve(context).PromoteAsync(context));
        routes.MapPost("/members/{id}/demote", context => resolve(context).ChangeAsync(context, Demote));
        routes.MapPost("/leader", context => resolve(context).TransferAsync(context));
    }

    private static RequestTarget Target(HttpContext context) => context.Features.GetRequired<RequestTargetFeature>().Target;

    private static ServerId Id(HttpContext context) => Id((string?)context.Request.RouteValues["id"]);

    private static ServerId Id(string? text) => ServerId.IsValid(text)
        ? new ServerId(text)
        : throw Refused(
            $"'{RequestTarget.Truncate(text ?? string.Empty)}' is not a valid server id: use 1 to {ServerId.MaxLength} "
            + "characters from A-Z a-z 0-9 . _ -");

    private static RequestRefusedException Refused(string reason) => new(StatusCodes.Status400BadRequest, reason);

    private static long Previous(RequestTarget target)
    {
        if (target.Parameter("previous") is not { } text)
        {
            return 0;
        }

        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var index))
        {
            return index;
        }

        throw Refused($"previous '{RequestTarget.Truncate(text)}' is not the index of a configuration");
    }

    private static bool Force(RequestTarget target) => target.Parameter("force") switch
    {
        null or "false" => false,
        "true" => true,
        var other => throw Refused($"force '{RequestTarget.Truncate(other)}' is unknown; use true or false"),
    };

    private static MembershipRequest Remove(HttpContext context)
    {
        var target = Target(context);
        target.AllowOnly("previous", "force");
        return new RemoveServer(Id(context)) { PreviousIndex = Previous(target), Force = Force(target) };
    }

    private static MembershipRequest Demote(HttpContext context)
    {
        var target = Target(context);
        target.AllowOnly("previous", "force");
        return new DemoteVoter(Id(context)) { PreviousIndex = Previous(target), Force = Force(target) };
    }

    private static MemberList View(
        long index, Configuration configuration, bool isCommitted, ImmutableArray<MemberStatus> members) =>
        new(index, isCommitted, configuration.StateMachineVersion, configuration.Servers.Select(server => new ServerView(
            server.Id.Value, server.Address, server.Suffrage == Suffrage.Voter ? "voter" : "nonvoter", Journal: null,
            Metadata: server.Metadata.Count == 0 ? null : server.Metadata,
            Announced: members.FirstOrDefault(member => member.ServerId == server.Id) is { } member ? View(member) : null)));

    private static AnnouncementView View(MemberStatus member) => new(
        member.Software,
        HighestEntryKind: member.Software is null ? null : member.HighestEntryKind,
        StateMachineVersion: member.Software is null ? null : member.StateMachineVersion,
        UnsupportedTypeCount: member.Software is null ? null : member.UnsupportedTypeCount,
        UnsupportedTypes: member.UnsupportedTypes.IsEmpty ? null : member.UnsupportedTypes.AsEnumerable(),
        member.NotServing, member.PendingPromotionReason);

    private MembershipRequest Add(HttpContext context)
    {
        var target = Target(context);
        target.AllowOnly("address", "suffrage", "previous", "force");
        var address = Uri.UnescapeDataString(
            target.Parameter("address")
            ?? throw Refused("the parameter 'address' is missing; give it as in ?address=10.0.0.4:4053"));
        if (!address.Contains("://", StringComparison.Ordinal))
        {
            // The addresses of a group's servers differ only in host and port.
            var localAddress = ((ExtendedActorSystem)system).Provider.DefaultAddress;
            address = $"{localAddress.Protocol}://{localAddress.System}@{address}";
        }

        try
        {
            address = IpSpelling.OfAddress("address", address);
        }
        catch (RaftConfigurationException ambiguous)
        {
            throw Refused(ambiguous.Message);
        }

        return target.Parameter("suffrage") switch
        {
            null or "voter" => new AddVoter(Id(context), address) { PreviousIndex = Previous(target), Force = Force(target) },
            "nonvoter" => new AddNonvoter(Id(context), address) { PreviousIndex = Previous(target), Force = Force(target) },
            var other => throw Refused($"suffrage '{RequestTarget.Truncate(other)}' is unknown; use voter or nonvoter"),
        };
    }

    private async Task ListAsync(HttpContext context)
    {
        Target(context).AllowOnly();
        var deadline = Deadline.After(settings.RequestTimeout);
        await RespondAsync(context, await gateway.AskLocalAsync(new GetConfiguration(), deadline, context.RequestAborted));
    }

    private async Task ChangeAsync(HttpContext context, Func<HttpContext, MembershipRequest> createRequest)
    {
        var change = createRequest(context);
        await RespondAsync(context, await gateway.AdministerAsync(change, Deadline.After(ChangeTimeout), context.RequestAborted));
    }

    /// <summary>Promotes a nonvoter by adding it as a voter at its current address.</summary>
    private async Task PromoteAsync(HttpContext context)
    {
        var target = Target(context);
        target.AllowOnly("previous");
        var id = Id(context);
        var previous = Previous(target);
        var deadline = Deadline.After(ChangeTimeout);
        var response = await gateway.AskLocalAsync(new GetConfiguration(), deadline, context.RequestAborted);
        if (response is not GatewayResponse.Replied { Reply: ConfigurationInfo info })
        {
            await RespondAsync(context, response);
        }
        else if (info.Configuration.Find(id) is not { } server)
        {
            await JsonResponse.ErrorAsync(
                context,
                StatusCodes.Status409Conflict,
                $"server {id} is not a member ({info.Configuration}); add it first",
                RaftOutcome.NotDone);
        }
        else
        {
            var promote = new AddVoter(id, server.Address) { PreviousIndex = previous };
            await RespondAsync(context, await gateway.AdministerAsync(promote, deadline, context.RequestAborted));
        }
    }

    private async Task TransferAsync(HttpContext context)
    {
        var target = Target(context);
        target.AllowOnly("to");
        var transfer = new TransferLeadership(target.Parameter("to") is { } to ? Id(to) : default);
        var deadline = Deadline.After(settings.RequestTimeout);
        await RespondAsync(context, await gateway.AdministerAsync(transfer, deadline, context.RequestAborted));
    }

    private Task RespondAsync(HttpContext context, GatewayResponse response) => response switch
    {
        GatewayResponse.Replied { Reply: ConfigurationInfo info } =>
            WriteOkAsync(context, View(info.Index, info.Configuration, info.IsCommitted, info.Members)),
        GatewayResponse.Replied { Reply: ConfigurationChanged changed } =>
            WriteOkAsync(context, View(changed.Index, changed.Configuration, isCommitted: true, [])),
        GatewayResponse.Replied { Reply: LeadershipTransferred transferred } =>
            WriteOkAsync(context, new TransferResult(transferred.LeaderId.Value, transferred.Term)),
        GatewayResponse.Failed { Failure: NotLeader { LeaderId.IsNone: true } failure } => ExplainAsync(context, failure),
        _ => FailureResponse.WriteAsync(context, response, settings),
    };

    /// <summary>A server that waits to be added knows no leader, although the group may have one.</summary>
    private async Task ExplainAsync(HttpContext context, NotLeader failure)
    {
        var (own, _) = await gateway.StatusAsync(Deadline.After(settings.RequestTimeout), context.RequestAborted);
        if (own is not null && !own.Configuration.Contains(own.ServerId))
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable,
                $"{own.ServerId} is not a member of {own.Group}, so it knows no leader; send the request to a member");
        }

        await FailureResponse.WriteAsync(context, failure, settings);
    }

    private static Task WriteOkAsync(HttpContext context, object body) =>
        JsonResponse.WriteAsync(context, StatusCodes.Status200OK, body);
}
