using Raft.Actors.Remoting.Identity;
using Raft.Actors.Serialization;

namespace Raft.Actors.Remoting.Door;

/// <summary>
/// Authorizes messages by the identity in the peer's certificate. The sender that a message claims is compared with that
/// identity in the raw frame, before deserialization.
/// </summary>
/// <param name="settings">The certificate settings for servers and clients.</param>
/// <param name="checksHosts">Whether certificates must match host names (<c>ssl.validate-certificate-hostname</c>).</param>
internal sealed class HolderRules(IdentitySettings settings, bool checksHosts)
{
    /// <summary>Whether violations of these rules are ignored, logged or rejected.</summary>
    public IdentityMode Mode => settings.Mode;

    /// <summary>
    /// Checks that the peer may send a message that the inbound filter otherwise allows. Returns the rejection, or null if it
    /// may.
    /// </summary>
    /// <param name="holder">The identity in the peer's certificate.</param>
    /// <param name="serializer">The ID of the message's serializer.</param>
    /// <param name="manifest">The message's manifest.</param>
    /// <param name="message">The serialized message.</param>
    public Refusal? CheckMessage(
        CertificateHolder holder, int serializer, ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> message) =>
        Mode == IdentityMode.Off ? null : serializer switch
        {
            RaftMessageSerializer.FixedIdentifier => CheckOwn(holder, manifest, message),
            AkkaSerializers.Cluster when holder.Servers.IsEmpty && !settings.ClientsInCluster => new Refusal(
                RefusalKind.NoServer, serializer, $"Akka.Cluster message '{Refusal.Clean(manifest)}'", holder.ToString()),
            _ => null,
        };

    /// <summary>
    /// Checks the address that a peer claims in its handshake, and returns the rejection or null. Akka.NET trusts this claim:
    /// it treats a new UID at a server's address as a restart of that server, and closes the existing connection.
    /// </summary>
    /// <param name="holder">The identity in the peer's certificate.</param>
    /// <param name="name">The claimed host.</param>
    /// <param name="port">The claimed port.</param>
    public Refusal? CheckHandshake(CertificateHolder holder, ReadOnlySpan<byte> name, int port)
    {
        if (Mode == IdentityMode.Off)
        {
            return null;
        }

        var host = Refusal.Clean(name);
        var objection = settings.ObjectionTo(holder, host, port)
            ?? (checksHosts && !holder.IsFor(host) ? $"is {holder}, and is not valid for the claimed host '{host}'" : null);
        return objection is null ? null : new Refusal(RefusalKind.Address, Text: objection);
    }

    private static Refusal? CheckOwn(CertificateHolder holder, ReadOnlySpan<byte> manifest, ReadOnlySpan<byte> message)
    {
        try
        {
            switch (Speakers.Of(manifest))
            {
                case Speaker.HeadersServer:
                    Speakers.ReadHeader(message, out var group, out var from);
                    return holder.Is(group, from) ? null : Impersonation(
                        holder, manifest, $"'{Refusal.Clean(from)}' of group '{Refusal.Clean(group)}'");
                case Speaker.FirstFieldsServer:
                    var server = Speakers.ReadFirstField(message);
                    return holder.Is(server) ? null : Impersonation(holder, manifest, $"'{Refusal.Clean(server)}'");
                case Speaker.AnyServer when holder.Servers.IsEmpty:
                    return new Refusal(
                        RefusalKind.NoServer, Text: $"response '{Refusal.Clean(manifest)}'", Holder: holder.ToString());
                default:
                    return null;
            }
        }
        catch (MalformedMessageException)
        {
            return new Refusal(RefusalKind.Malformed);
        }
    }

    private static Refusal Impersonation(CertificateHolder holder, ReadOnlySpan<byte> manifest, string claimed) =>
        new(RefusalKind.Impersonation, Text: $"'{Refusal.Clean(manifest)}' claiming to be from server {claimed}", Holder: holder.ToString());
}
