using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.StateMachine.Sessions;

/// <summary>
/// The session limits. All replicas must enforce the same values, so they are replicated rather than read from local
/// settings: each registration entry carries the limits of the leader that appended it, which apply from that index on.
/// </summary>
/// <param name="Timeout">The idle time after which a session expires, in milliseconds measured by log timestamps.</param>
/// <param name="MaxSessions">The maximum number of sessions.</param>
/// <param name="MaxResults">
/// The maximum number of retained results per session, which also bounds its in-flight commands.
/// </param>
/// <param name="MaxResultBytes">The maximum size of a retained result in bytes. Larger results are not retained.</param>
/// <param name="MaxRetainedBytes">The maximum total size of the retained results of all sessions in bytes.</param>
internal readonly record struct SessionLimits(
    long Timeout, int MaxSessions, int MaxResults, int MaxResultBytes, long MaxRetainedBytes)
{
    public static SessionLimits Of(SessionSettings settings) => new(
        (long)settings.Timeout.TotalMilliseconds,
        settings.MaxSessions,
        settings.MaxResults,
        settings.MaxResultBytes,
        settings.MaxRetainedBytes);

    /// <summary>Encodes the limits as the data of a session registration entry.</summary>
    public EncodedPayload Encode()
    {
        var writer = new WireWriter(32);
        writer.Byte(StoredFormats.SessionLimits.Written);
        Write(ref writer);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    /// <summary>Decodes the output of <see cref="Encode"/>.</summary>
    /// <exception cref="MalformedMessageException">The data is malformed or has an unsupported version.</exception>
    public static SessionLimits Decode(EncodedPayload data)
    {
        var reader = new WireReader(data.Bytes);
        StoredFormats.SessionLimits.Check(reader.Byte());
        var limits = Read(ref reader);
        reader.End();
        return limits;
    }

    public void Write(ref WireWriter writer)
    {
        writer.Index(Timeout);
        writer.Index(MaxSessions);
        writer.Index(MaxResults);
        writer.Index(MaxResultBytes);
        writer.Index(MaxRetainedBytes);
    }

    public static SessionLimits Read(ref WireReader reader) =>
        new(reader.Index(), reader.Int(), reader.Int(), reader.Int(), reader.Index());
}
