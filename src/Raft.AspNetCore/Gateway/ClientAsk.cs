using System.Net;
using Akka.Actor;

namespace Raft.AspNetCore.Gateway;

/// <summary>
/// An Akka <c>Ask</c> on behalf of an HTTP client. The leader's admission control would count all requests from one actor
/// system as coming from one sender. The name of the temporary reply actor therefore includes the client's IP address, so
/// that each address gets its own share of the in-flight limit.
/// </summary>
internal static class ClientAsk
{
    /// <summary>Sends a request and waits for the response.</summary>
    /// <exception cref="AskTimeoutException">No response arrived in time.</exception>
    public static async Task<object> AskAsync(
        ActorSystem system, ICanTell target, object request, IPAddress? client, TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        var provider = ((ExtendedActorSystem)system).Provider;
        var temporary = provider.TempPath();
        var address = client is null ? "local" : Convert.ToHexString(client.GetAddressBytes());
        var path = temporary.Parent / $"{temporary.Name}~{address}";
        var response = new TaskCompletionSource<object>(TaskCreationOptions.RunContinuationsAsynchronously);
        var replyTo = new FutureActorRef<object>(response, path, provider);
        provider.RegisterTempActor(replyTo, path);
        try
        {
            target.Tell(request, replyTo);
            return await response.Task.WaitAsync(timeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw new AskTimeoutException($"no response within {timeout}");
        }
        finally
        {
            provider.UnregisterTempActor(path);
        }
    }
}
