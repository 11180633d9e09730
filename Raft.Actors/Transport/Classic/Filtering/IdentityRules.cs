using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Identity;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>
/// Authorizes messages by the identity in the peer's certificate. The sender that a message claims is compared with that
/// identity in the raw frame, before deserialization.
/// </summary>
/// <param name="settings">The certificate settings for servers and clients.</param>
/// <param name="checksHosts">Whether certificates must match host names (<c>ssl.validate-certificate-hostname</c>).</param>
internal sealed class IdentityRules(IdentitySettings settings, bool checksHosts)
{
    /// <summary>Whether violations of these rules are ignored, logged or rejected.</summary>
    public IdentityMode Mode => settings.Mode;

    /// <summary>Returns whether a peer may send the messages of Akka.Cluster and of the application.</summary>
    public bool MayJoinCluster(CertificateIdentity holder) => !holder.Servers.IsEmpty || settings.ClientsInCluster;

    /// <summary>
    /// Checks that the peer may send a message that the inbound filter otherwise allows. Returns the rejection, or null if it
    /// may.
    /// </summary>
    /// <param name="holder">The identity in the peer's certificate.</param>
    /// <param name="serializer">The ID of the message's serializer.</param>
    /// <param name="manifest">The message's manifest.</param>
    /// <param name="message">The serialized message.</param>
    public FrameRejection? CheckMessage(
        CertificateIdentity holder, int serializer, ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> message) =>
        Mode == IdentityMode.Off ? null : serializer switch
        {
            RaftMessageSerializer.FixedIdentifier => CheckRaftMessage(holder, manifest, message),
            AkkaSerializers.Cluster when !MayJoinCluster(holder) => new FrameRejection(
                FrameRejectionKind.NotAServer, serializer, $"Akka.Cluster message '{FrameRejection.Sanitize(manifest)}'",
                holder.ToString()),
            _ => null,
        };

    /// <summary>
    /// Checks the address that a peer claims in its handshake, and returns the rejection or null. Akka.NET trusts this claim:
    /// it treats a new UID at a server's address as a restart of that server, and closes the existing connection.
    /// </summary>
    /// <param name="holder">The identity in the peer's certificate.</param>
    /// <param name="name">The claimed host.</param>
    /// <param name="port">The claimed port.</param>
    public FrameRejection? CheckHandshake(CertificateIdentity holder, ReadOnlySpan<byte> name, int port)
    {
        if (Mode == IdentityMode.Off)
        {
            return null;
        }

        var host = FrameRejection.Sanitize(name);
        var violation = settings.GetViolation(holder, host, port)
            ?? (checksHosts && !holder.MatchesHost(host) ? $"is {holder}, and is not valid for the claimed host '{host}'" : null);
        return violation is null ? null : new FrameRejection(FrameRejectionKind.Address, Text: violation);
    }

    private FrameRejection? CheckRaftMessage(
        CertificateIdentity holder, ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> message)
    {
        try
        {
            switch (SenderRules.Of(manifest))
            {
                case AllowedSender.ServerInHeader:
                    SenderRules.ReadHeader(message, out var group, out var from);
                    return holder.IdentifiesServer(group, from) ? null : Impersonation(
                        holder, manifest, $"'{FrameRejection.Sanitize(from)}' of group '{FrameRejection.Sanitize(group)}'");
                case AllowedSender.ServerInFirstField:
                    var server = SenderRules.ReadFirstField(message);
                    return holder.IdentifiesServer(server)
                        ? null
                        : Impersonation(holder, manifest, $"'{FrameRejection.Sanitize(server)}'");
                case AllowedSender.AnyServer when holder.Servers.IsEmpty:
                    return new FrameRejection(
                        FrameRejectionKind.NotAServer, Text: $"response '{FrameRejection.Sanitize(manifest)}'",
                        Holder: holder.ToString());
                case AllowedSender.Anyone:
                    return CheckRole(holder, manifest, message);
                default:
                    return null;
            }
        }
        catch (MalformedMessageException)
        {
            return new FrameRejection(FrameRejectionKind.Malformed);
        }
    }

    private FrameRejection? CheckRole(CertificateIdentity holder, ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> message)
    {
        var role = settings.RoleOf(holder);
        if (role == Role.Operate)
        {
            return null;
        }

        var format = MessageTable.ByManifest.GetValueOrDefault(MessageTable.DecodeManifest(manifest));
        var request = format?.Type;
        if (request == typeof(Read) && OperatorQuery.MayBeIn(message))
        {
            request = typeof(OperatorQuery);
        }

        var needed = SenderRules.RoleFor(request);
        if (role < needed)
        {
            return new FrameRejection(
                FrameRejectionKind.Forbidden,
                Text: $"{request?.Name ?? FrameRejection.Sanitize(manifest)} requires the role {NameOf(needed)}",
                Holder: $"{holder}, which has the role {NameOf(role)}");
        }

        if (request == typeof(Apply) && Mode == IdentityMode.On && format != MessageTable.RestrictedApply)
        {
            return new FrameRejection(FrameRejectionKind.Unrestricted);
        }

        return null;

        static string NameOf(Role role) => role.ToString().ToLowerInvariant();
    }

    private static FrameRejection Impersonation(CertificateIdentity holder, ReadOnlySpan<byte> manifest, string claimed) =>
        new(
            FrameRejectionKind.Impersonation,
            Text: $"'{FrameRejection.Sanitize(manifest)}' claiming to be from server {claimed}",
            Holder: holder.ToString());
}
