using System.Runtime.InteropServices;

namespace Raft.Actors.Serialization;

/// <summary>
/// Encodes the data of a <see cref="Model.EntryKind.Configuration"/> entry: a format version, then the servers. Trailing
/// bytes are rejected, because a server that ignored part of a configuration would compute the wrong quorum.
/// </summary>
/// <remarks>
/// The shortest of three formats is used. Format 1 has no identities, as in a configuration that is only planned. Format 2
/// adds identities, and format 3 also adds the state machine version. Formats 2 and 3 each start with an impossible server
/// count, which distinguishes them when embedded in another message.
/// </remarks>
internal static class ConfigurationCodec
{
    private const byte WithoutIdentities = 1;
    private const byte WithIdentities = 2;
    private const byte WithVersion = 3;

    private const byte RegainsVote = 0x80;

    // Sentinel values, written in the position of the server count.
    private const long Identified = long.MaxValue;
    private const long Versioned = long.MaxValue - 1;

    // The smallest encoded server, in bytes: a one-character ID, an empty address and the suffrage.
    private const int MinimumServerSize = 4;

    /// <summary>Writes a configuration as the data of a log entry.</summary>
    public static EncodedPayload Encode(Configuration configuration)
    {
        var writer = new WireWriter(64 * (configuration.Servers.Length + 1));
        writer.Byte(configuration.StateMachineVersion > 0 ? WithVersion
            : HasIdentities(configuration) ? WithIdentities
            : WithoutIdentities);
        Write(ref writer, configuration);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    /// <summary>Decodes the data of a configuration entry.</summary>
    /// <exception cref="MalformedMessageException">The data is malformed or was written by a later version.</exception>
    public static Configuration Decode(EncodedPayload data)
    {
        if (data.Format != PayloadFormat.Bytes)
        {
            throw new MalformedMessageException($"unexpected payload format {data.Format} for a configuration");
        }

        var reader = new WireReader(data.Bytes);
        var version = reader.Byte();
        if (version is not (WithoutIdentities or WithIdentities))
        {
            JournalFormat.CheckVersion(version, WithVersion, "a configuration");
        }

        var configuration = Read(ref reader);
        reader.End();
        return configuration;
    }

    /// <summary>Writes a configuration without the format version, for embedding in another message.</summary>
    public static void Write(ref WireWriter writer, Configuration configuration)
    {
        var isVersioned = configuration.StateMachineVersion > 0;
        var isIdentified = isVersioned || HasIdentities(configuration);
        if (isVersioned)
        {
            writer.Index(Versioned);
            writer.Index(configuration.StateMachineVersion);
        }

        if (isIdentified)
        {
            if (!isVersioned)
            {
                writer.Index(Identified);
            }

            writer.Group(configuration.Identity);
        }

        writer.Index(configuration.Servers.Length);
        foreach (var server in configuration.Servers)
        {
            writer.Server(server.Id);
            writer.Text(server.Address);
            writer.Byte((byte)((byte)server.Suffrage | (isIdentified && server.RegainsVote ? RegainsVote : 0)));
            if (isIdentified)
            {
                writer.Journal(server.Journal);
            }
        }
    }

    /// <summary>Reads a configuration written by <see cref="Write"/>.</summary>
    public static Configuration Read(ref WireReader reader)
    {
        var isVersioned = reader.TryConsume(Versioned);
        var stateMachineVersion = isVersioned ? reader.Int() : 0;
        var isIdentified = isVersioned || reader.TryConsume(Identified);
        var identity = isIdentified ? reader.Group() : default;
        var servers = new Server[reader.Count(MinimumServerSize)];
        for (var i = 0; i < servers.Length; i++)
        {
            servers[i] = isIdentified ? ReadIdentified(ref reader)
                : new Server(reader.Server(), reader.Text(), (Suffrage)reader.Choice((byte)Suffrage.Nonvoter, "suffrage"));
        }

        try
        {
            return new Configuration(ImmutableCollectionsMarshal.AsImmutableArray(servers), identity, stateMachineVersion);
        }
        catch (ArgumentException cause)
        {
            throw new MalformedMessageException($"invalid configuration: {cause.Message}", cause);
        }
    }

    private static bool HasIdentities(Configuration configuration) =>
        !configuration.Identity.IsNone || configuration.Servers.Any(static server => !server.Journal.IsNone);

    private static Server ReadIdentified(ref WireReader reader) =>
        new(
            reader.Server(),
            reader.Text(),
            (Suffrage)reader.Choice((byte)Suffrage.Nonvoter, RegainsVote, "suffrage", out var regainsVote))
        {
            RegainsVote = regainsVote,
            Journal = reader.Journal(),
        };
}
