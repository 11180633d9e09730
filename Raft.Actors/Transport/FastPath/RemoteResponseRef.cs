using System.Text;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport.Frames;

namespace Raft.Actors.Transport.FastPath;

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
    private IActorRef? _remote;

    /// <inheritdoc />
    public ActorPath Client => client.Path;

    /// <inheritdoc />
    public override ActorPath Path => Remote.Path;

    private IActorRef Remote => _remote ??= provider.ResolveCurrent(Encoding.UTF8.GetString(path));

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is IRaftReply
            && client.TrySend(EnvelopeWriter.EncodeActorField(EnvelopeWriter.Recipient, path), message, sender))
        {
            return;
        }

        // The client reads more slowly than its queries produce results, which Akka.Remote would buffer without a limit.
        var isCongested = message is ReadResult && client.IsConnected;
        Remote.Tell(isCongested ? new Overloaded(1, PendingRead.RetryAfter) : message, sender);
    }
}
