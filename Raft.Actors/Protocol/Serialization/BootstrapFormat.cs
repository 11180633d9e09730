namespace Raft.Actors.Protocol.Serialization;

/// <summary>Serializes the peer messages that bootstrap a group; see <see cref="PeerFormat"/>.</summary>
internal static class BootstrapFormat
{
    public static void Write(ref WireWriter writer, RequestBootstrap message) =>
        ConfigurationCodec.Write(ref writer, message.Configuration);

    public static RequestBootstrap ReadRequestBootstrap(ref WireReader reader, PeerHeader header) =>
        new(header, ConfigurationCodec.Read(ref reader));

    public static void Write(ref WireWriter writer, RequestBootstrapVote message) =>
        ConfigurationCodec.Write(ref writer, message.Configuration);

    public static RequestBootstrapVote ReadRequestBootstrapVote(ref WireReader reader, PeerHeader header) =>
        new(header, ConfigurationCodec.Read(ref reader));

    public static void Write(ref WireWriter writer, BootstrapVoteResponse message) => writer.OptionalText(message.Refusal);

    public static BootstrapVoteResponse ReadBootstrapVoteResponse(ref WireReader reader, PeerHeader header) =>
        new(header, reader.OptionalText());

    public static void Write(ref WireWriter writer, BootstrapEntryWritten message) =>
        ConfigurationCodec.Write(ref writer, message.Configuration);

    public static BootstrapEntryWritten ReadBootstrapEntryWritten(ref WireReader reader, PeerHeader header) =>
        new(header, ConfigurationCodec.Read(ref reader));
}
