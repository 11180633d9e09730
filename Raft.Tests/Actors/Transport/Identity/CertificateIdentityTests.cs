using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Transport.Identity;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport.Identity;

/// <summary>Tests how server and client identities are derived from a certificate.</summary>
public sealed class CertificateIdentityTests : IDisposable
{
    private readonly Certificates _authority = new("an authority");

    [Fact]
    public void Certificate_identifies_one_server_or_client_per_raft_URI()
    {
        var holder = Holder("raft://kv/server/n1", "raft://locks/server/n7", "raft://kv/client/app", "spiffe://somebody/else");
        Assert.Equal([new PrincipalName("kv", "n1"), new PrincipalName("locks", "n7")], holder.Servers.AsEnumerable());
        Assert.Equal([new PrincipalName("kv", "app")], holder.Clients.AsEnumerable());
        Assert.True(holder.IdentifiesServer("kv"u8, "n1"u8));
        Assert.False(holder.IdentifiesServer("locks"u8, "n1"u8));
        Assert.False(holder.IdentifiesServer("kv.p12"u8, "n1"u8) || holder.IdentifiesServer("kv2"u8, "n1"u8));
        Assert.False(holder.IdentifiesServer("kv"u8, "n7"u8));
        Assert.False(holder.IdentifiesServer("kv"u8, "app"u8));
        Assert.True(holder.IdentifiesServer("n7"u8));
    }

    [Theory]
    [InlineData("raft://kv/server/n1/")]
    [InlineData("raft://kv/server")]
    [InlineData("raft://kv/servers/n1")]
    [InlineData("raft://kv/server/n%20")]
    [InlineData("raft://kv/server/")]
    [InlineData("http://kv/server/n1")]
    public void Invalid_or_foreign_URI_yields_no_identity(string uri) => Assert.False(Holder(uri).HasName);

    [Fact]
    public void Certificate_URI_round_trips_and_preserves_case()
    {
        Assert.True(CertificateUri.TryParse(
            CertificateUri.OfServer("KV", new ServerId("N-1.x")), out var group, out var name, out var isServer));
        Assert.Equal(("KV", "N-1.x", true), (group, name, isServer));
        Assert.True(CertificateUri.TryParse(CertificateUri.OfClient("KV", "app"), out group, out name, out isServer));
        Assert.Equal(("KV", "app", false), (group, name, isServer));
    }

    [Fact]
    public void Listed_certificate_matches_by_thumbprint_common_name_DNS_name_or_URI()
    {
        using var certificate = _authority.CreateServerCertificate("common", CertificateFault.WrongName, "spiffe://corp/n4");
        var thumbprint = certificate.GetCertHashString(HashAlgorithmName.SHA256);
        var colons = string.Join(':', thumbprint.Chunk(2).Select(static pair => new string(pair))).ToLowerInvariant();
        var holder = CertificateIdentity.Of(
            certificate,
            [
                Listed("n1", $"SHA256:{colons}"), Listed("n2", "common"), Listed("n3", "elsewhere.example"),
                Listed("n4", "spiffe://corp/n4"),
                Listed("n5", "another"), Listed("n6", $"sha256:{thumbprint[1..]}0"), Listed("n7", thumbprint),
            ]);
        Assert.Equal(["n1", "n2", "n3", "n4"], holder.Servers.Select(static server => server.Name));

        static ListedCertificate Listed(string server, string name) =>
            new(new PrincipalName("kv", server), ListedCertificate.Normalize(name));
    }

    [Fact]
    public void Certificate_is_valid_only_for_the_hosts_that_it_names()
    {
        var holder = Holder();
        Assert.True(holder.MatchesHost("127.0.0.1"));
        Assert.False(holder.MatchesHost("127.0.0.2"));
        Assert.False(holder.MatchesHost("n2"));
        Assert.False(holder.MatchesHost("no host's name?"));
        Assert.False(holder.MatchesHost(string.Empty));
        Assert.False(CertificateIdentity.Anonymous.MatchesHost("127.0.0.1"));
    }

    [Fact]
    public void Malformed_subject_alternative_names_yield_no_identity()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=n1", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509Extension("2.5.29.17", [0x30, 0x7F, 0x86], critical: false));
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        Assert.False(CertificateIdentity.Of(certificate, []).HasName);
    }

    public void Dispose() => _authority.Dispose();

    private CertificateIdentity Holder(params string[] uris)
    {
        using var certificate = _authority.CreateServerCertificate("n1", CertificateFault.None, uris);
        return CertificateIdentity.Of(certificate, []);
    }
}
