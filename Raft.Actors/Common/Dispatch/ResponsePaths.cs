using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;

namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// Creates the temporary paths to which other processes respond. Akka.NET numbers its temporary actors from the same start in
/// every process, so after a restart, a late response to the previous process would complete an unrelated request
/// (test/Workarounds/akka-ask-answered-by-a-previous-process.sh). Use <c>Ask</c> only for a request that stays in this process.
/// </summary>
internal static class ResponsePaths
{
    /// <summary>The length of the unique part of a name, which precedes the client's name.</summary>
    public const int IdLength = 16;

    private static readonly ConditionalWeakTable<IActorRefProvider, string> FrameSizes = [];

    private static long _lastId = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));

    /// <summary>Returns a new path <c>/temp/{id}{suffix};{frame size}</c>.</summary>
    /// <remarks>
    /// Akka.Remote does not tell a server how large a frame its client accepts, and a larger one would break the connection.
    /// The path reaches whichever server responds, so it carries that size.
    /// </remarks>
    /// <param name="provider">The actor system's provider. Without remoting, as in the simulation, the id is Akka's.</param>
    /// <param name="suffix">Empty, or <c>~{client}</c> to name the client for the leader's admission control.</param>
    public static ActorPath Create(IActorRefProvider provider, string suffix) => provider.TempContainer.Path
        / (provider.DefaultAddress.HasGlobalScope
            ? $"{Interlocked.Increment(ref _lastId):x16}{suffix};{FrameSizeOf(provider)}"
            : provider.TempPath().Name + suffix);

    /// <summary>Returns the frame size in a UTF-8 path from <see cref="Create"/>; unlimited for any other path.</summary>
    public static long FindFrameSize(ReadOnlySpan<byte> path)
    {
        var name = path.LastIndexOf((byte)'/') + 1;
        var size = path.LastIndexOf((byte)';') + 1;
        var hasSize = path[..name].EndsWith("/temp/"u8) && size > name + IdLength;
        return hasSize && Utf8Parser.TryParse(path[size..], out long bytes, out _) && bytes > 0 ? bytes : long.MaxValue;
    }

    /// <summary>
    /// Returns the offset of the id in a UTF-8 path <c>…/temp/{id}~{client}</c>, or -1 for a path of any other form.
    /// </summary>
    public static int FindId(ReadOnlySpan<byte> path)
    {
        var name = path.LastIndexOf((byte)'/') + 1;
        return path[..name].EndsWith("/temp/"u8) && path[name..].IndexOf((byte)'~') == IdLength ? name : -1;
    }

    /// <summary>Sends a request that may reach another process, and waits for the response.</summary>
    /// <exception cref="AskTimeoutException">No response arrived in time.</exception>
    public static Task<object> AskRemoteAsync(
        this IActorRef target, object request, TimeSpan timeout, CancellationToken cancellationToken) =>
        AskAsync(((IInternalActorRef)target).Provider, target, request, string.Empty, timeout, batcher: null, cancellationToken);

    /// <inheritdoc cref="AskRemoteAsync" />
    public static async Task<object> AskAsync(
        IActorRefProvider provider, ICanTell target, object request, string suffix, TimeSpan timeout,
        RequestBatcher? batcher, CancellationToken cancellationToken)
    {
        var path = Create(provider, suffix);
        var environment = ClientEnvironment.Of(provider);
        var response = environment.NewResponse();
        var replyTo = new FutureActorRef<object>(response, path, provider);
        provider.RegisterTempActor(replyTo, path);
        try
        {
            if (batcher is null)
            {
                target.Tell(request, replyTo);
            }
            else
            {
                batcher.Send(target, request, replyTo);
            }

            return await response.Task.WaitAsync(timeout, environment.Time, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new AskTimeoutException($"no response within {timeout}");
        }
        finally
        {
            batcher?.OnCompleted();
            provider.UnregisterTempActor(path);
        }
    }

    private static string FrameSizeOf(IActorRefProvider provider) =>
        FrameSizes.GetValue(provider, static key => $"{FrameSize.Of(key.Settings.Config)}");
}
