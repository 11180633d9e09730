using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;

namespace Raft.Host.Http;

/// <summary>A group of keys whose HTTP clients may send their writes in a session.</summary>
internal sealed class SessionKeyGroup(RaftGateway gateway, HttpApiSettings settings, SessionQuota quota)
    : GatewayKeyGroup(gateway, settings)
{
    public override async Task<GatewayResponse> WriteAsync(HttpContext context, Apply apply, Deadline deadline)
    {
        var session = SessionEndpoints.Read(context.Request.Headers);
        var response = await ApplyAsync(context, apply with { Session = session }, deadline);
        if (response is GatewayResponse.Completed && session is { } used)
        {
            quota.OnUsed(used.SessionId);
        }

        return response;
    }
}
