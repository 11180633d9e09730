using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Protocol.Wire;

/// <summary>Serializes client requests: a format version, then the fields.</summary>
/// <remarks>
/// If a command or query cannot be encoded because the sender does not list its type, the error is sent in its place. The
/// receiver reads it as an <see cref="UnreadableRequest"/>, so the sender gets a response instead of a timeout.
/// </remarks>
internal static class RequestFormat
{
    /// <summary>The version that this library writes.</summary>
    public const byte Version = 6;

    private const byte WithPayload = 0;
    private const byte WithoutPayload = 1;

    // The key precedes the payload's marker. A server that lacks keys then refuses the command, but would skip a trailing field.
    private const byte WithIdempotencyKey = 2;

    public static void Write(ref WireWriter writer, Apply message, PayloadCodec codec)
    {
        // A follower that forwards a command reports its client's role to the leader.
        writer.Bool(message.IsRestricted);
        writer.Index(message.MinimumVersion);
        if (message.IdempotencyKey is { } key)
        {
            writer.Byte(WithIdempotencyKey);
            writer.Text(key);
        }

        if (WritePayload(ref writer, message.Command, codec))
        {
            writer.Bytes(message.Extensions.Span);
            writer.Duration(message.EnqueueTimeout);
            SessionFormat.WriteOptional(ref writer, message.Session);
            writer.OptionalText(message.TraceParent);
            writer.Bool(message.IsFromEffect);
            writer.Duration(message.Timeout);
            writer.Group(message.Group);
            writer.Bool(message.MayBeForwarded);
        }
    }

    /// <summary>Reads a command. An object stays an <see cref="EncodedPayload"/>, until a server has checked its size.</summary>
    public static IRaftRequest ReadApply(ref WireReader reader)
    {
        var isRestricted = reader.Bool();
        var minimumVersion = reader.Int();
        var idempotencyKey = ReadIdempotencyKey(ref reader);
        if (!ReadPayload(ref reader, out var payload, out var unreadable))
        {
            return unreadable;
        }

        object command = payload.Format == PayloadFormat.Bytes ? payload.Bytes : payload;
        return new Apply(string.Empty)
        {
            OwnedCommand = command,
            Extensions = reader.Bytes(),
            EnqueueTimeout = reader.Duration(),
            Session = SessionFormat.ReadOptional(ref reader),
            MinimumVersion = minimumVersion,
            IdempotencyKey = idempotencyKey,
            IsRestricted = isRestricted,
            TraceParent = reader.TraceParent(),
            IsFromEffect = reader.Bool(),
            Timeout = reader.Duration(),
            Group = reader.Group(),
            MayBeForwarded = reader.Remaining > 0 && reader.Bool(),
        };
    }

    /// <summary>Reads a command whose sender is not an operator, whatever the command itself claims.</summary>
    public static IRaftRequest ReadRestrictedApply(ref WireReader reader)
    {
        var request = ReadApply(ref reader);
        return request is Apply apply ? apply with { IsRestricted = true } : request;
    }

    public static void Write(ref WireWriter writer, Read message, PayloadCodec codec)
    {
        if (WritePayload(ref writer, message.Query, codec))
        {
            writer.Byte((byte)message.Consistency);
            writer.Duration(message.MaxStaleness);
            writer.Duration(message.Timeout);
            writer.Index(message.Id);
            writer.OptionalText(message.TraceParent);
            writer.Group(message.Group);
            writer.Bool(message.MayBeForwarded);
        }
    }

    public static IRaftRequest ReadRead(ref WireReader reader, PayloadCodec codec)
    {
        if (!ReadPayload(ref reader, out var payload, out var unreadable))
        {
            return unreadable;
        }

        var consistency = (ReadConsistency)reader.Choice((byte)ReadConsistency.Bounded, "read consistency");
        var maxStaleness = reader.Duration();
        var timeout = reader.Duration();

        // An object is decoded when the query runs, so that its cost counts toward the queries' share of time.
        var query = payload.IsObject ? payload : codec.Decode(payload)!;
        return new Read(query, consistency)
        {
            MaxStaleness = maxStaleness,
            Timeout = timeout,
            Id = reader.Index(),
            TraceParent = reader.TraceParent(),
            Group = reader.Group(),
            MayBeForwarded = reader.Remaining > 0 && reader.Bool(),
        };
    }

    private static bool WritePayload(ref WireWriter writer, object? value, PayloadCodec codec)
    {
        EncodedPayload payload;
        try
        {
            payload = codec.EncodeRequest(value);
            codec.RequireFitsFrame(payload);
        }
        catch (PayloadException failure)
        {
            writer.Byte(WithoutPayload);
            writer.Text(failure.Message);
            return false;
        }

        writer.Byte(WithPayload);
        writer.Payload(payload);
        return true;
    }

    private static bool ReadPayload(ref WireReader reader, out EncodedPayload payload, out UnreadableRequest unreadable)
    {
        payload = default;
        unreadable = null!;
        if (reader.Choice(WithoutPayload, "payload marker") == WithoutPayload)
        {
            unreadable = new UnreadableRequest($"the sender failed to serialize it: {reader.Excerpt()}");
            return false;
        }

        payload = reader.Payload();
        if (payload.Format == PayloadFormat.Null)
        {
            unreadable = new UnreadableRequest("the command or query is null");
            return false;
        }

        return true;
    }

    private static string? ReadIdempotencyKey(ref WireReader reader)
    {
        var lookahead = reader;
        if (lookahead.Byte() != WithIdempotencyKey)
        {
            return null;
        }

        reader = lookahead;
        return reader.Text();
    }
}
