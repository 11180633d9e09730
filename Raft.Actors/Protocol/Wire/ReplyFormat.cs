using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Wire;

/// <summary>Serializes replies to clients: a format version, then the fields.</summary>
/// <remarks>
/// A result that the server cannot encode, or that the client cannot decode because its type is not listed there, becomes a
/// <see cref="StateMachineFailed"/> with the reason: the client must still learn that its command was applied.
/// </remarks>
internal static class ReplyFormat
{
    /// <summary>The version that this library writes.</summary>
    public const byte Version = 11;

    private const byte WithPayload = 0;
    private const byte WithoutPayload = 1;

    public static void Write(ref WireWriter writer, Applied message, PayloadCodec codec)
    {
        writer.Index(message.Index);
        writer.Index(message.Term);
        WriteResult(ref writer, message.Result, message.Encoded, codec);
    }

    public static object ReadApplied(ref WireReader reader, PayloadCodec codec)
    {
        var index = reader.Index();
        var term = reader.Index();
        return ReadResult(ref reader, codec, out var result, out var encoded) is { } reason
            ? new StateMachineFailed(index, reason, RaftOutcome.Unknown)
            : new Applied(index, term, result) { Encoded = encoded };
    }

    public static void Write(ref WireWriter writer, ReadResult message, PayloadCodec codec)
    {
        writer.Index(message.Index);
        WriteResult(ref writer, message.Result, message.Encoded, codec);
        writer.Duration(message.Staleness);
        writer.Signed(message.RevisionOffset);
        writer.Group(message.Source.Group);
    }

    public static object ReadReadResult(ref WireReader reader, PayloadCodec codec)
    {
        var index = reader.Index();
        return ReadResult(ref reader, codec, out var result, out var encoded) is { } reason
            ? new StateMachineFailed(0, reason, RaftOutcome.NotDone)
            : new ReadResult(index, result)
            {
                Encoded = encoded,
                Staleness = reader.Duration(),
                RevisionOffset = reader.Signed(),
                Source = new ChangeSource(reader.Group()),
            };
    }

    /// <summary>Returns whether a serialized response has a result that is an application's object.</summary>
    public static bool HasObjectResult(ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> message)
    {
        var isApplied = manifest.SequenceEqual("r.a"u8);
        if (!isApplied && !manifest.SequenceEqual("r.r"u8))
        {
            return false;
        }

        try
        {
            var reader = WireReader.FromSpan(message);
            _ = reader.Byte();
            _ = reader.Index();
            if (isApplied)
            {
                _ = reader.Index();
            }

            return reader.Byte() == WithPayload && (PayloadFormat)reader.Byte() is PayloadFormat.Json or PayloadFormat.Hyperion;
        }
        catch (MalformedMessageException)
        {
            // Deserializing the response reports the error.
            return false;
        }
    }

    private static void WriteResult(ref WireWriter writer, object? result, EncodedResult? encoded, PayloadCodec codec)
    {
        EncodedPayload payload;
        try
        {
            payload = encoded?.PayloadOf(result) ?? codec.EncodeResult(result).Payload;
            codec.RequireFitsFrame(payload);
        }
        catch (PayloadException failure)
        {
            writer.Byte(WithoutPayload);
            writer.Text(failure.Message);
            return;
        }

        writer.Byte(WithPayload);
        writer.Payload(payload);
    }

    /// <summary>Reads a result. Returns the error if it could not be encoded or decoded, otherwise null.</summary>
    private static string? ReadResult(ref WireReader reader, PayloadCodec codec, out object? result, out EncodedResult? encoded)
    {
        result = null;
        encoded = null;
        if (reader.Choice(WithoutPayload, "payload marker") == WithoutPayload)
        {
            return $"the server failed to serialize the result: {reader.Text()}";
        }

        try
        {
            var payload = reader.Payload();
            result = codec.DecodeResult(payload);
            encoded = payload.IsObject ? new EncodedResult(payload, result) : null;
            return null;
        }
        catch (PayloadException failure)
        {
            return $"the result could not be deserialized locally: {failure.Message}";
        }
    }
}
