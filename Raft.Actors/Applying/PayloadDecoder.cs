using Raft.Actors.Serialization;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Applying;

/// <summary>
/// Decodes commands, queries and results for the state machine and its clients. Raw bytes pass through unchanged.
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
        byte[] bytes => new ReadOnlyMemory<byte>(bytes),
        _ => query,
    };

    /// <summary>
    /// Prepares a response for the client. A result that a session has retained in encoded form is decoded only now, when a
    /// client asks for it.
    /// </summary>
    /// <param name="response">The response.</param>
    /// <param name="entry">The entry that the response belongs to.</param>
    /// <returns>
    /// The decoded response, or <see cref="ResultNotRetained"/> if this server cannot decode the retained result.
    /// </returns>
    public IRaftReply DecodeResponse(IRaftReply response, LogEntry entry)
    {
        try
        {
            return response is Applied { Result: EncodedPayload retained } applied
                ? applied with { Result = codec.DecodeResult(retained) }
                : response;
        }
        catch (PayloadException)
        {
            return new ResultNotRetained(entry.Session!.SessionId, entry.Session.Sequence, Outcome.Done);
        }
    }
}
