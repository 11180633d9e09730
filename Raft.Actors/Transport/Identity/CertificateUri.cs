using System.Diagnostics.CodeAnalysis;

namespace Raft.Actors.Transport.Identity;

/// <summary>
/// Formats and parses the subject alternative name URIs that identify servers and clients. See <c>raft.tls</c> in
/// reference.conf.
/// </summary>
[SuppressMessage("Design", "CA1055", Justification = "System.Uri would convert the group name to lowercase.")]
internal static class CertificateUri
{
    private const string Scheme = "raft://";

    /// <summary>Returns a server's URI, <c>raft://GROUP/server/ID</c>. A certificate may contain several.</summary>
    public static string OfServer(string group, ServerId server) => $"{Scheme}{group}/server/{server.Value}";

    /// <summary>
    /// Returns a client's URI, <c>raft://GROUP/client/NAME</c>. The name follows the same rules as a <see cref="ServerId"/>.
    /// </summary>
    public static string OfClient(string group, string name) => $"{Scheme}{group}/client/{name}";

    /// <summary>Parses a server or client URI strictly. Returns false for any other URI.</summary>
    internal static bool TryParse(string text, out string group, out string name, out bool isServer)
    {
        group = string.Empty;
        name = string.Empty;
        isServer = false;
        string[] parts = text.StartsWith(Scheme, StringComparison.Ordinal) ? text[Scheme.Length..].Split('/') : [];
        if (parts is not [_, "server" or "client", _] || !ServerId.IsValid(parts[0]) || !ServerId.IsValid(parts[2]))
        {
            return false;
        }

        group = parts[0];
        name = parts[2];
        isServer = parts[1] == "server";
        return true;
    }
}
