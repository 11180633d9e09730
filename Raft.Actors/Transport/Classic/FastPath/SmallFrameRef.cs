using System.Text;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;

namespace Raft.Actors.Transport.Classic.FastPath;

/// <summary>
/// The response address of a client whose frame size is below this server's. A response that the client could not receive is
/// replaced by <see cref="TooLarge"/>.
/// </summary>
internal sealed class SmallFrameRef(IActorRef client, long frameSize, PayloadCodec codec) : ActorRefBase
{
    /// <inheritdoc />
    public override ActorPath Path => client.Path;

    /// <summary>Wraps the reference of a remote client, if its path announces a smaller frame size.</summary>
    public static IActorRef Wrap(IActorRef client, ActorSystem system)
    {
        if (client.Path is not { Parent.Name: "temp", Name: var name })
        {
            return client;
        }

        var frameSize = ResponsePaths.FindFrameSize(Encoding.UTF8.GetBytes($"/temp/{name}"));
        var codec = RaftSerialization.CodecOf(system);
        return IsSmaller(frameSize, codec) ? new SmallFrameRef(client, frameSize, codec) : client;
    }

    /// <summary>Returns the response if it fits into a frame of the given size, and otherwise its failure.</summary>
    public static object Fit(object response, long frameSize, PayloadCodec codec)
    {
        if (!IsSmaller(frameSize, codec) || response is not IRaftReply
            || !MessageTable.ByType.TryGetValue(response.GetType(), out var format))
        {
            return response;
        }

        var limit = Math.Max(0, frameSize - FrameSizeCheck.Overhead);
        var size = Measure(response, format, codec);
        return size <= limit ? response : new TooLarge(size, limit) { IsResult = true, Outcome = OutcomeOf(response) };
    }

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender) => client.Tell(Fit(message, frameSize, codec), sender);

    private static bool IsSmaller(long frameSize, PayloadCodec codec) =>
        frameSize - FrameSizeCheck.Overhead < codec.MaxFramePayload;

    private static int Measure(object response, MessageFormat format, PayloadCodec codec)
    {
        var writer = new WireWriter(format.SizeHint(response));
        try
        {
            format.Write(ref writer, response, codec);
        }
        catch (PayloadException)
        {
            // The responding actor must not fail. Akka.Remote meets the same error, and logs it.
            return 0;
        }

        var bytes = writer.ToPooled();
        var length = bytes.Length;
        bytes.Return();
        return length;
    }

    private static RaftOutcome OutcomeOf(object response) => response switch
    {
        RaftFailure failure => failure.Outcome,
        Applied or ConfigurationChanged => RaftOutcome.Done,
        _ => RaftOutcome.NotDone,
    };
}
