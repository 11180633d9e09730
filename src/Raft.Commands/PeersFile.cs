using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using Raft.Actors.Common;
using Raft.Messages;

namespace Raft.Commands;

/// <summary>Reads the servers of a forced recovery from a JSON file.</summary>
internal static class PeersFile
{
    private const string Form = """[{ "id": "n1", "address": "akka.tcp://raft@host:port", "suffrage": "voter" }, …]""";

    // A misspelled or repeated "suffrage" would make a voter.
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        AllowDuplicateProperties = false,
        AllowTrailingCommas = true,
        ReadCommentHandling = JsonCommentHandling.Skip,
    };

    /// <exception cref="RaftConfigurationException">The file cannot be read or has another form.</exception>
    public static Configuration Read(string file)
    {
        try
        {
            var servers = JsonSerializer.Deserialize<List<Peer?>>(TextFile.Read(file), Options) ?? [];
            return new Configuration([.. servers.Select(ToServer)]);
        }
        catch (JsonException malformed)
        {
            throw new RaftConfigurationException($"the file '{file}': {malformed.Message} Write it as {Form}", malformed);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new RaftConfigurationException($"the file '{file}': {exception.Message}", exception);
        }
    }

    private static Server ToServer(Peer? peer) => peer is null ? throw new JsonException("A server is null.") : new(
        new ServerId(peer.Id),
        Address.TryParse(peer.Address, out var address) && address.Host is not null && address.Port is not null
            ? IpSpelling.OfAddress("address", address.ToString())
            : throw new ArgumentException($"'{peer.Address}' is not an address such as akka.tcp://raft@10.0.0.1:4053"),
        peer.Suffrage?.ToLowerInvariant() switch
        {
            "voter" => Suffrage.Voter,
            "nonvoter" => Suffrage.Nonvoter,
            _ => throw new ArgumentException($"the suffrage '{peer.Suffrage}' is unknown, use voter or nonvoter"),
        });

    private sealed record Peer(string Id, string Address, string? Suffrage = "voter");
}
