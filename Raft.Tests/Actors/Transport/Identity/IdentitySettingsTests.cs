using Akka.Configuration;
using Raft.Actors.Transport.Identity;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport.Identity;

public sealed class IdentitySettingsTests : IDisposable
{
    private const string Servers = """
        raft.group = kv
        raft.servers = [
          { id = n1, address = "akka.ssl.tcp://raft@h1:4053" }
          { id = n2, address = "akka.ssl.tcp://raft@h2:4053" }
        ]

        """;

    private readonly Certificates _authority = new("an authority");

    [Theory]
    [InlineData("", "Off")]
    [InlineData("authority = a.pem", "On")]
    [InlineData("authority = [ a.pem, b.pem ]", "On")]
    [InlineData("authority = a.pem, identities = off", "Off")]
    [InlineData("authority = a.pem, identities = log", "Log")]
    [InlineData("authority = a.pem, identities = on", "On")]
    public void Identity_checks_are_on_by_default_when_a_CA_is_configured(string section, string mode) =>
        Assert.Equal(mode, Create(section).Mode.ToString());

    [Theory]
    [InlineData("identities = on", "raft.tls.identities = 'on' requires raft.tls.authority")]
    [InlineData("identities = log", "raft.tls.identities = 'log' requires raft.tls.authority")]
    [InlineData("identities = maybe", "raft.tls.identities = 'maybe'")]
    [InlineData("clients = all", "raft.tls.clients = 'all'")]
    [InlineData("servers { \"n 1\" = a }", "raft.tls.servers: 'n 1'")]
    [InlineData("servers { n1 = \"\" }", "raft.tls.servers.n1")]
    public void Invalid_setting_is_named_in_the_error(string section, string named) =>
        Assert.Contains(
            named, Assert.Throws<RaftConfigurationException>(() => Create(section)).Message, StringComparison.Ordinal);

    [Fact]
    public void Listed_certificate_belongs_to_the_local_group_unless_another_is_named()
    {
        var listed = Create("servers { n1 = a, \"other/n2\" = [ b, c ] }").ListedCertificates;
        Assert.Equal(
            ["'n1' of group 'kv': a", "'n2' of group 'other': b", "'n2' of group 'other': c"],
            listed.Select(static entry => $"{entry.Server}: {entry.Name}").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Certificate_without_an_identity_is_accepted_only_if_any_client_is_allowed()
    {
        Assert.Contains("identifies neither a server nor a client", Create("").GetViolation(Holder()), StringComparison.Ordinal);
        Assert.Null(Create("").GetViolation(Holder("raft://kv/client/app")));
        Assert.Null(Create("").GetViolation(Holder("raft://kv/server/n1")));
        Assert.Null(Create("clients = any").GetViolation(Holder()));
    }

    [Fact]
    public void Listed_address_may_be_claimed_only_by_its_server_or_an_unlisted_server()
    {
        var settings = Create("authority = a.pem");
        Assert.Null(settings.GetViolation(Holder("raft://kv/server/n1"), "h1", 4053));
        Assert.Null(settings.GetViolation(Holder("raft://kv/server/n1"), "H1", 4053));
        Assert.Null(settings.GetViolation(Holder("raft://kv/server/n9"), "h1", 4053));
        Assert.Null(settings.GetViolation(Holder("raft://kv/server/n1"), "elsewhere", 4053));
        Assert.Null(settings.GetViolation(Holder("raft://kv/client/app"), "h1", 5000));
        foreach (var uri in new[] { "raft://kv/server/n2", "raft://kv/client/app" })
        {
            Assert.Contains(
                "as the address of server 'n1' of group 'kv'",
                settings.GetViolation(Holder(uri), "h1", 4053),
                StringComparison.Ordinal);
        }
    }

    public void Dispose() => _authority.Dispose();

    private static IdentitySettings Create(string section) =>
        IdentitySettings.Create(ConfigurationFactory.ParseString($"{Servers}raft.tls {{ {section} }}"));

    private CertificateIdentity Holder(params string[] uris)
    {
        using var certificate = _authority.CreateServerCertificate("n1", CertificateFault.None, uris);
        return CertificateIdentity.Of(certificate, []);
    }
}
