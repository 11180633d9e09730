using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// Decodes commands, queries and results for the state machine and its clients. They never share a mutable object.
/// </summary>
internal sealed class PayloadDecoder(PayloadCodec codec)
{
    /// <summary>Decodes the command in a log entry.</summary>
    /// <param name="entry">An entry of kind <see cref="EntryKind.Command"/>.</param>
    /// <param name="version">The group's state machine version at that entry.</param>
    /// <param name="decoded">The entry's command, if it is already decoded.</param>
    /// <exception cref="PayloadException">This server cannot decode the command.</exception>
    public Command DecodeCommand(LogEntry entry, int version, object? decoded = null)
    {
        var isBytes = entry.Data.Format == PayloadFormat.Bytes;
        return new Command(
            entry.Index,
            entry.Term,
            isBytes ? entry.Data.Bytes : ReadOnlyMemory<byte>.Empty,
            isBytes ? null : decoded ?? codec.Decode(entry.Data),
            entry.Extensions,
            entry.Timestamp)
        {
            Version = version,
        };
    }

    /// <summary>Converts a query to the form that the state machine receives.</summary>
    /// <param name="query">The query as received: an encoded payload, bytes, or a local object.</param>
    /// <exception cref="PayloadException">This server cannot decode the query.</exception>
    public object DecodeQuery(object query) => query switch
    {
        EncodedPayload encoded => codec.Decode(encoded) ?? throw new PayloadException("a query must not be null"),
        CapturedObject captured => DecodeQuery(captured.Payload),
        byte[] bytes => new ReadOnlyMemory<byte>(bytes),
        _ => query,
    };

    /// <summary>
    /// Copies or serializes a result at once. It may be part of the state, which the next command changes, and which its
    /// receiver must not be able to change.
    /// </summary>
    /// <returns>A copy, a <see cref="CapturedObject"/>, or the <see cref="PayloadException"/> that prevents both.</returns>
    public object? CaptureResult(object? result)
    {
        if (result is CommandRejected or CommandFailed || !PayloadCodec.IsLiveObject(result))
        {
            return OwnedBytes.TryCopy(result) ?? result;
        }

        try
        {
            var (payload, copy) = codec.EncodeResult(result);
            return new CapturedObject(payload, copy);
        }
        catch (PayloadException failure)
        {
            return failure;
        }
    }

    /// <summary>Returns a copy of a query's result.</summary>
    /// <exception cref="PayloadException">The result cannot be serialized.</exception>
    public object? CopyResult(object? result) => DecodeResult(CaptureResult(result));

    /// <summary>Prepares a response for the client by decoding its captured or retained result.</summary>
    /// <param name="response">The response.</param>
    /// <param name="entry">The entry that the response belongs to.</param>
    /// <returns>The decoded response, or a failure with the outcome <see cref="Outcome.Done"/>.</returns>
    public IRaftReply DecodeResponse(IRaftReply response, LogEntry entry)
    {
        try
        {
            return response is Applied { Result: CapturedObject or EncodedPayload or PayloadException } applied
                ? applied with { Result = DecodeResult(applied.Result) }
                : response;
        }
        catch (PayloadException) when (((Applied)response).Index < entry.Index)
        {
            return new ResultNotRetained(entry.Session!.SessionId, entry.Session.Sequence, Outcome.Done);
        }
        catch (PayloadException failure)
        {
            return new StateMachineFailed(entry.Index, failure.Message, Outcome.Done);
        }
    }

    private object? DecodeResult(object? captured) => captured switch
    {
        CapturedObject fresh => fresh.TakeCopy() ?? codec.DecodeResult(fresh.Payload),
        EncodedPayload encoded => codec.DecodeResult(encoded),
        PayloadException cause =>
            throw new PayloadException($"the server failed to serialize the result: {cause.Message}", cause),
        _ => captured,
    };
}
