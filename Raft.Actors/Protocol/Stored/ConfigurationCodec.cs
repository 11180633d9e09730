using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>
/// Encodes the data of a <see cref="EntryKind.Configuration"/> entry: a format version, then the servers. Trailing
/// bytes are rejected, because a server that ignored part of a configuration would compute the wrong quorum.
/// </summary>
internal static class ConfigurationCodec
{
    private const byte AwaitsPromotion = 0x80;
    private const byte HasMetadata = 0x40;

    // This flag is the group's. It is stored with each server, whose flags have room for it.
    private const byte Waits = 0x20;

    // The smallest encoded server, in bytes: a one-character ID, an empty address, the suffrage and the journal.
    private const int MinimumServerSize = 12;
    private const int MinimumRecoverySize = 3;
    private const int MinimumMetadataItemSize = 3;

    /// <summary>Writes a configuration as the data of a log entry.</summary>
    public static EncodedPayload Encode(Configuration configuration)
    {
        var writer = new WireWriter(64 * (configuration.Servers.Length + 1));
        writer.Byte(StoredFormats.Configuration.WrittenAt(configuration.Level));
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
        StoredFormats.Configuration.Check(reader.Byte());
        var configuration = Read(ref reader);
        reader.End();
        return configuration;
    }

    /// <summary>Writes a configuration without the format version, for embedding in another message.</summary>
    public static void Write(ref WireWriter writer, Configuration configuration)
    {
        LevelFormat.Write(ref writer, configuration.Level, configuration.StateMachineVersion);
        writer.Group(configuration.Identity);
        WriteRecoveries(ref writer, configuration.Recoveries);
        writer.Index(configuration.Servers.Length);
        foreach (var server in configuration.Servers)
        {
            writer.Server(server.Id);
            writer.Text(server.Address);
            var flags = (server.AwaitsPromotion ? AwaitsPromotion : 0) | (server.Metadata.Count > 0 ? HasMetadata : 0);
            flags |= configuration.IsWaiting ? Waits : 0;
            writer.Byte((byte)((byte)server.Suffrage | flags));
            writer.Journal(server.Journal);
            if (server.Metadata.Count > 0)
            {
                WriteMetadata(ref writer, server.Metadata);
            }
        }
    }

    /// <summary>Reads a configuration written by <see cref="Write"/>.</summary>
    public static Configuration Read(ref WireReader reader)
    {
        var (level, stateMachineVersion) = LevelFormat.Read(ref reader);
        var identity = reader.Group();
        var recoveries = ReadRecoveries(ref reader);
        var servers = new Server[reader.Count(MinimumServerSize)];
        var isWaiting = false;
        for (var i = 0; i < servers.Length; i++)
        {
            servers[i] = ReadServer(ref reader, out var flags);
            isWaiting |= (flags & Waits) != 0;
        }

        try
        {
            return new Configuration(ImmutableCollectionsMarshal.AsImmutableArray(servers), identity, stateMachineVersion)
            {
                Recoveries = recoveries,
                IsWaiting = isWaiting,
                Level = level,
            };
        }
        catch (ArgumentException cause)
        {
            throw new MalformedMessageException($"invalid configuration: {cause.Message}", cause);
        }
    }

    public static void WriteRecoveries(ref WireWriter writer, RecoveryHistory recoveries)
    {
        writer.Index(recoveries.All.Length);
        foreach (var recovery in recoveries.All)
        {
            writer.Index(recovery.Term);
            writer.Index(recovery.LastLogTerm);
            writer.Index(recovery.LastLogIndex);
        }
    }

    public static RecoveryHistory ReadRecoveries(ref WireReader reader)
    {
        var count = reader.Count(MinimumRecoverySize);
        if (count == 0)
        {
            return RecoveryHistory.None;
        }

        if (count > RecoveryHistory.MaxLength)
        {
            throw new MalformedMessageException($"{count} recoveries exceed the limit of {RecoveryHistory.MaxLength}");
        }

        var recoveries = new ForcedRecovery[count];
        for (var i = 0; i < count; i++)
        {
            recoveries[i] = new ForcedRecovery(reader.Index(), reader.Index(), reader.Index());
        }

        return new RecoveryHistory(ImmutableCollectionsMarshal.AsImmutableArray(recoveries));
    }

    public static void WriteMetadata(ref WireWriter writer, ServerMetadata metadata)
    {
        writer.Index(metadata.Count);
        foreach (var (key, value) in metadata)
        {
            writer.Text(key);
            writer.Text(value);
        }
    }

    public static ServerMetadata ReadMetadata(ref WireReader reader)
    {
        var count = reader.Count(MinimumMetadataItemSize);
        if (count == 0)
        {
            return ServerMetadata.Empty;
        }

        if (count > ServerMetadata.MaxBytes)
        {
            throw new MalformedMessageException($"{count} keys exceed the limit of a server's metadata");
        }

        var items = new KeyValuePair<string, string>[count];
        for (var i = 0; i < count; i++)
        {
            items[i] = new(reader.Text(), reader.Text());
        }

        try
        {
            return new ServerMetadata(items);
        }
        catch (ArgumentException cause)
        {
            throw new MalformedMessageException("a server's metadata has an invalid key, or is too large", cause);
        }
    }

    private static Server ReadServer(ref WireReader reader, out byte flags) =>
        new(
            reader.Server(),
            reader.Text(),
            (Suffrage)reader.Choice(
                (byte)Suffrage.Nonvoter, AwaitsPromotion | HasMetadata | Waits, "suffrage", out flags))
        {
            AwaitsPromotion = (flags & AwaitsPromotion) != 0,
            Journal = reader.Journal(),
            Metadata = (flags & HasMetadata) != 0 ? ReadMetadata(ref reader) : ServerMetadata.Empty,
        };
}
