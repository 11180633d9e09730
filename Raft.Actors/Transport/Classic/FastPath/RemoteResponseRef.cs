using System.Text;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport.Classic.Frames;

namespace Raft.Actors.Transport.Classic.FastPath;

/// <summary>
/// The response address of one request from another process (its <see cref="ResponseRef"/>). Each address is used once, so it
/// is neither cached nor, unless the response must go through Akka.Remote, parsed.
/// </summary>
/// <param name="path">The address as a UTF-8 actor path.</param>
/// <param name="client">The reference that all of the client's requests share, whose path lacks the request's id.</param>
/// <param name="provider">Resolves the address for Akka.Remote.</param>
internal sealed class RemoteResponseRef(byte[] path, FastPathActorRef client, IActorRefProvider provider)
    : ActorRefBase, IResponseRef
{
    // A failure in place of a response of this size would save no memory.
    public const int SmallResponseBytes = 1024;

    private IActorRef? _remote;

    /// <inheritdoc />
    public ActorPath Client => client.Path;

    /// <inheritdoc />
    public bool IsOpen => client.IsConnected;

    /// <inheritdoc />
    public override ActorPath Path => Remote.Path;

    private IActorRef Remote => _remote ??= provider.ResolveCurrent(Encoding.UTF8.GetString(path));

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender)
    {
        message = SmallFrameRef.Fit(message, ResponsePaths.FindFrameSize(path), client.Codec);
        var length = 0;
        if (message is IRaftReply
            && client.TrySend(EnvelopeWriter.EncodeActorField(EnvelopeWriter.Recipient, path), message, sender, out length))
        {
            return;
        }

        // If a connection has refused the response, its client reads too slowly. Akka.Remote would buffer without a limit.
        Remote.Tell(length > SmallResponseBytes ? DropResult(message) : message, sender);
    }

    /// <summary>Returns the failure that reports a response's outcome without its result.</summary>
    public static object DropResult(object response) => response switch
    {
        Applied => ResultNotRetained.Dropped,
        ReadResult or ChangesRead => new Overloaded(1, PendingRead.RetryAfter),
        _ => response,
    };
}
