using System.Collections.Immutable;
using System.Net;
using Raft.Actors.Transport.Identity;

namespace Raft.Commands.Certificates;

/// <summary>A server or client to which a certificate is issued.</summary>
/// <param name="Name">The server id or client name.</param>
/// <param name="IsServer">Whether the owner is a server.</param>
/// <param name="Hosts">The host names and IP addresses at which peers reach the owner.</param>
internal sealed record CertificateOwner(string Name, bool IsServer, ImmutableArray<string> Hosts)
{
    /// <summary>Returns the URI that identifies the owner in its certificate.</summary>
    public string Uri(string group) =>
        IsServer ? CertificateUri.OfServer(group, new ServerId(Name)) : CertificateUri.OfClient(group, Name);

    /// <summary>
    /// Parses a list such as <c>n1=host,n2=host+10.0.0.2,n3</c>. If an item has no host, its name is also used as the host
    /// name.
    /// </summary>
    /// <exception cref="FormatException">The list is malformed; the message describes the problem.</exception>
    public static ImmutableArray<CertificateOwner> Parse(string option, string text, bool isServer) =>
        [.. text.Split(',', StringSplitOptions.TrimEntries).Select(item => ParseOne(option, item, isServer))];

    private static CertificateOwner ParseOne(string option, string item, bool isServer)
    {
        var equals = item.IndexOf('=', StringComparison.Ordinal);
        var name = equals < 0 ? item : item[..equals];
        var hosts = equals < 0 ? [name] : item[(equals + 1)..].Split('+', StringSplitOptions.TrimEntries);
        if (!ServerId.IsValid(name) || name is "authority" or "." or "..")
        {
            throw new FormatException(
                $"{option}: '{name}' is not a valid name; use 1 to {ServerId.MaxLength} characters from A-Z a-z 0-9 . _ -, "
                + "other than 'authority'");
        }

        return hosts.FirstOrDefault(static host => !IsHost(host)) is { } invalidHost
            ? throw new FormatException(
                $"{option}: '{invalidHost}' is not a host name or an address; "
                + $"use {name}=host.example or {name}=host.example+10.0.0.1")
            : new CertificateOwner(name, isServer, [.. hosts]);
    }

    private static bool IsHost(string host) =>
        IPAddress.TryParse(host, out _) || (host.Length <= 253 && host.Split('.').All(static label =>
            label.Length is > 0 and <= 63
            && label.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_')));
}
