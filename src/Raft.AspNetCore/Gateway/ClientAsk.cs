using System.Net;
using Akka.Actor;

namespace Raft.AspNetCore.Gateway;

/// <summary>
/// An Ask on behalf of an HTTP client. The leader's admission control would count all requests from one actor system as one
/// sender. The temporary actor's name therefore includes the client's IP address, so that each address gets its own share.
/// </summary>
internal static class ClientAsk
{
    /// <summary>Sends a request and waits for the response.</summary>
    /// <exception cref="AskTimeoutException">No response arrived in time.</exception>
    public static async Task<object> AskAsync(
        ActorSystem system, ICanTell target, object request, IPAddress? client, TimeSpan timeout, CancellationToken cancellation)
    {
        var provider = ((ExtendedActorSystem)system).Provider;
        var temporary = provider.TempPath();
        var address = client is null ? "local" : Convert.ToHexString(client.GetAddressBytes());
        var path = temporary.Parent / $"{temporary.Name}~{address}";
        var answer = new TaskCompletionSource<object>(TaskCreationOptions.RunContinuationsAsynchronously);
        var asker = new FutureActorRef<object>(answer, path, provider);
        provider.RegisterTempActor(asker, path);
        try
        {
            target.Tell(request, asker);
            return await answer.Task.WaitAsync(timeout, cancellation);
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
