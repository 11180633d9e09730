using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Keys;

/// <summary>A group of Raft.Host. Each request goes to the local node once, and its client decides about a retry.</summary>
internal class GatewayKeyGroup(RaftGateway gateway, EndpointSettings settings) : KeyGroup(gateway.Group, settings)
{
    public override Task<GatewayResponse> ReadAsync(HttpContext context, Read read, Deadline deadline) =>
        gateway.ReadAsync(read, context.Connection.RemoteIpAddress, deadline, context.RequestAborted);

    public override Task<GatewayResponse> ApplyAsync(HttpContext context, Apply apply, Deadline deadline) =>
        gateway.WriteAsync(apply, context.Connection.RemoteIpAddress, deadline, context.RequestAborted);
}
