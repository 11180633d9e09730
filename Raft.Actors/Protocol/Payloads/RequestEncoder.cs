using Raft.Actors.Common.Logging;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>
/// Runs the application's serialization for a request before the node sees it, on the thread of its sender or its connection.
/// On the node, a slow converter or a costly payload would delay every other request, and the election timers. Thread-safe.
/// </summary>
/// <param name="codec">The server's codec.</param>
/// <param name="maxBytes">The size limit of a command or query. A larger one is not decoded.</param>
internal sealed class RequestEncoder(PayloadCodec codec, int maxBytes)
{
    /// <summary>
    /// Returns the message in the form that the node takes: a query is encoded, and a command is both encoded and decoded,
    /// because a committed command that cannot be read would stop every server. Other messages are returned unchanged.
    /// </summary>
    /// <param name="message">A message for a server.</param>
    /// <param name="refusal">The response, if the request must not reach the node.</param>
    public object Encode(object message, out RaftFailure? refusal)
    {
        refusal = null;
        try
        {
            return message switch
            {
                Apply apply => Encode(apply),
                Read read => Encode(read),
                ForwardedRequest forwarded => forwarded with { Request = (IRaftRequest)Encode(forwarded.Request, out refusal) },
                _ => message,
            };
        }
        catch (PayloadException cause) when (cause.Size is { } size)
        {
            refusal = new TooLarge(size, maxBytes);
        }
        catch (PayloadException cause) when (message is Apply { Command: EncodedPayload })
        {
            // The sender could serialize it, so the two releases differ. The node logs that for the operator.
            var reason = $"failed to deserialize {nameof(Apply)}: {LogText.Sanitize(cause.Message)}";
            return new UnreadableRequest(reason) { IsCommand = true };
        }
        catch (PayloadException cause)
        {
            refusal = new InvalidRequest(cause.Message);
        }

        return message;
    }

    private Apply Encode(Apply apply)
    {
        if (apply.Command is byte[] or ReadOnlyMemory<byte>)
        {
            return apply;
        }

        RequireFits(RequestRules.Of(apply).Bytes);
        var (payload, copy) = codec.EncodeReadable(apply.Command);
        return apply with { OwnedCommand = payload, Decoded = new DecodedCommand(copy ?? codec.Decode(payload)) };
    }

    private Read Encode(Read read)
    {
        if (PayloadCodec.IsLiveObject(read.Query))
        {
            read = read with { Query = codec.Capture(read.Query) };
        }

        var payload = codec.EncodeRequest(read.Query ?? throw new PayloadException("a query must not be null"));
        RequireFits(payload.Length);
        return read;
    }

    private void RequireFits(int size)
    {
        if (size > maxBytes)
        {
            throw new PayloadException(size, maxBytes);
        }
    }
}
