using System.Net;
using Akka.Actor;
using Raft.Actors.Common.Dispatch;

namespace Raft.AspNetCore.Gateway;

/// <summary>
/// An Akka <c>Ask</c> on behalf of an HTTP client. The leader's admission control would count all requests from one actor
/// system as coming from one sender. The name of the temporary reply actor therefore includes the client's IP address, so
/// that each address gets its own share of the in-flight limit.
/// </summary>
internal sealed class ClientAsk(ActorSystem system)
{
    private readonly RequestBatcher _batcher = new();

    /// <summary>Sends a request and waits for the response.</summary>
    /// <exception cref="AskTimeoutException">No response arrived in time.</exception>
    public Task<object> AskAsync(
        ICanTell target, object request, IPAddress? client, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var address = client is null ? "local" : Convert.ToHexString(client.GetAddressBytes());
        return ResponsePaths.AskAsync(
            ((ExtendedActorSystem)system).Provider, target, request, $"~{address}", timeout, _batcher, cancellationToken);
    }
}
