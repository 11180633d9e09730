using System.Text;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// Decodes commands, queries and results for the state machine and its clients. They never share a mutable object.
/// </summary>
/// <param name="codec">The server's codec.</param>
/// <param name="maxResultBytes">The size limit of a result. It also holds for local callers, so that tests meet it too.</param>
internal sealed class PayloadDecoder(PayloadCodec codec, int maxResultBytes)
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
        CapturedObject captured => codec.EncodeReadable(captured).Copy ?? DecodeQuery(captured.Payload),
        byte[] bytes => new ReadOnlyMemory<byte>(bytes),
        _ => query,
    };

    /// <summary>
    /// Copies or serializes a result at once. It may be part of the state, which the next command changes, and which its
    /// receiver must not be able to change.
    /// </summary>
    /// <returns>A copy, a <see cref="CapturedObject"/>, or the <see cref="PayloadException"/> that prevents both.</returns>
    public object? CaptureResult(object? result, int maxBytes)
    {
        if (result is CommandFailed || !PayloadCodec.IsLiveObject(result))
        {
            return OwnedBytes.TryCopy(result) ?? result;
        }

        try
        {
            var (payload, copy) = codec.EncodeResult(result, maxBytes);
            return new CapturedObject(payload, copy);
        }
        catch (PayloadException failure)
        {
            return failure;
        }
    }

    /// <summary>Completes the response to a query with a copy of its result, or returns <see cref="TooLarge"/>.</summary>
    /// <exception cref="PayloadException">The result cannot be serialized.</exception>
    public IRaftReply WithResult(ReadResult response, object? result)
    {
        var captured = CaptureResult(result, maxResultBytes);
        if (CheckSize(captured) is { } tooLarge)
        {
            return tooLarge;
        }

        var copy = DecodeResult(captured);
        return response with { Result = copy, Encoded = KeepEncoded(captured, copy) };
    }

    /// <summary>Prepares a response for the client by decoding its captured or retained result.</summary>
    /// <param name="response">The response.</param>
    /// <param name="entry">The entry that the response belongs to.</param>
    /// <returns>The decoded response, or a failure with the outcome <see cref="RaftOutcome.Done"/>.</returns>
    public IRaftReply DecodeResponse(IRaftReply response, LogEntry entry)
    {
        if (response is not Applied applied)
        {
            return response;
        }

        if (CheckSize(applied.Result) is { } tooLarge)
        {
            return tooLarge with { Outcome = RaftOutcome.Done };
        }

        if (applied.Result is not (CapturedObject or EncodedPayload or PayloadException))
        {
            return applied;
        }

        try
        {
            var copy = DecodeResult(applied.Result);
            return applied with { Result = copy, Encoded = KeepEncoded(applied.Result, copy) };
        }
        catch (PayloadException) when (applied.Index < entry.Index)
        {
            return new ResultNotRetained(entry.Session!.SessionId, entry.Session.Sequence, RaftOutcome.Done);
        }
        catch (PayloadException failure)
        {
            return new StateMachineFailed(entry.Index, failure.Message, RaftOutcome.Done);
        }
    }

    private EncodedResult? KeepEncoded(object? captured, object? copy) =>
        captured is CapturedObject or EncodedPayload ? new EncodedResult(codec.Encode(captured), copy) : null;

    private TooLarge? CheckSize(object? captured)
    {
        var size = captured switch
        {
            PayloadException failure => failure.Size ?? 0,
            string text => Encoding.UTF8.GetByteCount(text),
            _ => RequestRules.SizeOf(captured),
        };
        return size > maxResultBytes ? new TooLarge(size, maxResultBytes) { IsResult = true } : null;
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
