using System.Runtime.Versioning;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Transport.Identity;
using Raft.Commands;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Commands.Certificates;

/// <summary>
/// Tests the <c>certificates</c> command, which creates a certificate authority and the certificates of a group.
/// </summary>
public sealed class CertificatesCommandTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    [Fact]
    public async Task Command_creates_a_CA_and_a_certificate_for_each_server_and_client()
    {
        await RunAsync("--servers", "n1=127.0.0.1+h1.example,n2", "--clients", "app=::1", "--group", "Bank", "--days", "10");
        using var authority = X509CertificateLoader.LoadCertificateFromFile(_directory["authority.pem"]);
        foreach (var (name, uri, hosts) in new[]
        {
            ("n1", new PrincipalName("Bank", "n1"), new[] { "127.0.0.1", "h1.example" }),
            ("n2", new PrincipalName("Bank", "n2"), ["n2"]),
            ("app", new PrincipalName("Bank", "app"), ["::1"]),
        })
        {
            using var certificate = X509CertificateLoader.LoadPkcs12FromFile(_directory[$"{name}/{name}.pfx"], string.Empty);
            Assert.True(certificate.HasPrivateKey);
            var identity = CertificateIdentity.Of(certificate, []);
            Assert.Equal([uri], (name == "app" ? identity.Clients : identity.Servers).AsEnumerable());
            Assert.Single(identity.Servers.Concat(identity.Clients));
            Assert.All(hosts, host => Assert.True(identity.MatchesHost(host)));
            Assert.False(identity.MatchesHost("elsewhere.example"));
            Assert.True(IsIssuedBy(certificate, authority));
            Assert.InRange(certificate.NotAfter - DateTime.Now, TimeSpan.FromDays(9.9), TimeSpan.FromDays(10));
            using var pem = X509Certificate2.CreateFromPemFile(
                _directory[$"{name}/{name}.pem"], _directory[$"{name}/{name}.key"]);
            Assert.Equal(certificate.Thumbprint, pem.Thumbprint);
        }
    }

    [UnixFact(SkipReason.FileModes)]
    [UnsupportedOSPlatform("windows")]
    public async Task Private_keys_are_accessible_only_to_the_file_owner()
    {
        await RunAsync("--servers", "n1");
        const UnixFileMode Others =
            UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;
        Assert.All(
            ["authority/authority.key", "n1/n1.key", "n1/n1.pfx", "authority", "n1"],
            file => Assert.Equal(UnixFileMode.None, File.GetUnixFileMode(_directory[file]) & Others));
    }

    [Fact]
    public async Task Second_run_creates_missing_certificates_and_overwrites_nothing()
    {
        await RunAsync("--servers", "n1,n2");
        var before = Contents();
        var output = await RunAsync("--servers", "n1,n2=elsewhere,n3");
        Assert.Contains("n2 already has a certificate", output, StringComparison.Ordinal);
        var after = Contents();
        Assert.All(before, file => Assert.Equal(file.Value, after[file.Key]));
        Assert.Equal(["n3/n3.key", "n3/n3.pem", "n3/n3.pfx"], after.Keys.Except(before.Keys).Order(StringComparer.Ordinal));
        using var authority = X509CertificateLoader.LoadCertificateFromFile(_directory["authority.pem"]);
        using var third = X509CertificateLoader.LoadCertificateFromFile(_directory["n3/n3.pem"]);
        Assert.True(IsIssuedBy(third, authority));
    }

    /// <summary>A process may host servers of several groups, but has only one certificate.</summary>
    [Fact]
    public async Task Certificate_contains_an_identity_for_each_listed_group()
    {
        await RunAsync("--servers", "n1", "--group", "kv");
        var output = await RunAsync("--servers", "n1,n2", "--clients", "app", "--group", "kv,locks");
        Assert.Contains("n1 already has a certificate", output, StringComparison.Ordinal);
        Assert.Contains("is not valid for locks; --renew", output, StringComparison.Ordinal);
        Assert.Equal(["kv", "locks"], GroupsOf("n2").Order(StringComparer.Ordinal));
        Assert.Equal(["kv", "locks"], GroupsOf("app").Order(StringComparer.Ordinal));
        await RunAsync("--servers", "n1", "--group", "kv", "--group", "locks", "--renew");
        Assert.Equal(["kv", "locks"], GroupsOf("n1").Order(StringComparer.Ordinal));

        IEnumerable<string> GroupsOf(string name)
        {
            using var certificate = X509CertificateLoader.LoadPkcs12FromFile(_directory[$"{name}/{name}.pfx"], string.Empty);
            var identity = CertificateIdentity.Of(certificate, []);
            return identity.Servers.Concat(identity.Clients)
                .Where(owner => owner.Name == name)
                .Select(static owner => owner.Group);
        }
    }

    [Fact]
    public async Task Renew_replaces_only_the_listed_certificates()
    {
        await RunAsync("--servers", "n1,n2");
        var before = Contents();
        await RunAsync("--servers", "n1", "--renew");
        var after = Contents();
        Assert.Equal(
            ["n1/n1.key", "n1/n1.pem", "n1/n1.pfx"],
            after.Keys.Where(name => after[name] != before[name]).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Incomplete_or_mismatched_CA_is_rejected_and_no_certificate_is_created()
    {
        await RunAsync("--servers", "n1");
        Directory.Move(_directory["authority"], _directory["apart"]);
        Assert.Contains("its key", await RunExpectingFailureAsync("--servers", "n2"), StringComparison.Ordinal);
        await RunAsync("--servers", "n1,n2", "--authority", _directory["apart"]);
        File.Delete(_directory["apart/authority.pem"]);
        Assert.Contains(
            "is missing", await RunExpectingFailureAsync("--servers", "n3", "--authority", _directory["apart"]),
            StringComparison.Ordinal);
        using var other = new TemporaryDirectory();
        Assert.Equal(ExitCode.Success, (await RunUncheckedAsync(other.Path, "--servers", "n1")).Code);
        Assert.Contains(
            "does not contain the CA certificate",
            await RunExpectingFailureAsync("--servers", "n3", "--authority", other["authority"]),
            StringComparison.Ordinal);
        Assert.False(Directory.Exists(_directory["n3"]));
    }

    [Fact]
    public async Task Existing_CA_signs_for_an_empty_directory_only_once_its_certificate_is_copied_there()
    {
        using var old = new TemporaryDirectory();
        Assert.Equal(ExitCode.Success, (await RunUncheckedAsync(old.Path, "--servers", "n1")).Code);

        var refusal = await RunExpectingFailureAsync("--servers", "n1", "--authority", old["authority"]);

        Assert.Contains("To rotate", refusal, StringComparison.Ordinal);
        Assert.Empty(Contents());
        File.Copy(old["authority", "authority.pem"], _directory["authority.pem"]);
        await RunAsync("--servers", "n1", "--authority", old["authority"]);
    }

    [Theory]
    [InlineData("--servers", "s1=staging1,s2=staging2")]
    [InlineData("--servers", "n1=staging1,n2=staging2")]
    [InlineData("--servers", "n1=staging1+127.0.0.1+localhost,n2=staging2", "--renew")]
    [InlineData("--servers", "s1=production1", "--clients", "app")]
    public async Task CA_signs_nothing_for_the_servers_of_another_cluster(params string[] arguments)
    {
        await RunAsync("--servers", "n1=production1+127.0.0.1+localhost,n2=production2");
        var before = Contents();

        Assert.Contains("another --out", await RunExpectingFailureAsync(arguments), StringComparison.Ordinal);

        Assert.Equal(before, Contents());
        await RunAsync("--servers", "n1=moved1+production1,n2=moved2,n3=new", "--renew");
        await RunAsync("--clients", "anna");
    }

    [Fact]
    public async Task Existing_CA_signs_nothing_for_a_directory_with_only_other_files()
    {
        using var old = new TemporaryDirectory();
        Assert.Equal(ExitCode.Success, (await RunUncheckedAsync(old.Path, "--servers", "n1")).Code);
        await File.WriteAllTextAsync(_directory["read-token"], "token");

        await RunExpectingFailureAsync("--servers", "s1", "--authority", old["authority"]);

        Assert.Equal(["read-token"], Contents().Keys);
    }

    [Theory]
    [InlineData("--servers", "n1")]
    [InlineData("--out", "d")]
    [InlineData("--out", "d", "--servers", "n 1")]
    [InlineData("--out", "d", "--servers", "../n1")]
    [InlineData("--out", "d", "--servers", "..")]
    [InlineData("--out", "d", "--servers", "authority")]
    [InlineData("--out", "d", "--servers", "n1=")]
    [InlineData("--out", "d", "--servers", "n1=a b")]
    [InlineData("--out", "d", "--servers", "n1,n1")]
    [InlineData("--out", "d", "--servers", "n1", "--clients", "N1")]
    [InlineData("--out", "d", "--servers", "n1", "--days", "0")]
    [InlineData("--out", "d", "--servers", "n1", "--days", "9999")]
    [InlineData("--out", "d", "--servers", "n1", "--group", "k/v")]
    public Task Invalid_arguments_produce_a_usage_error(params string[] arguments) =>
        HostCommands.AssertUsageErrorAsync(["certificates", .. arguments]);

    public void Dispose() => _directory.Dispose();

    private static bool IsIssuedBy(X509Certificate2 certificate, X509Certificate2 authority)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.CustomTrustStore.Add(authority);
        return chain.Build(certificate);
    }

    private static Task<(int Code, string Output, string Error)> RunUncheckedAsync(string directory, params string[] arguments) =>
        HostCommands.RunAsync(["certificates", "--out", directory, .. arguments]);

    private async Task<string> RunAsync(params string[] arguments)
    {
        var (code, output, error) = await RunUncheckedAsync(_directory.Path, arguments);
        Assert.Equal((ExitCode.Success, string.Empty), (code, error));
        return output;
    }

    private async Task<string> RunExpectingFailureAsync(params string[] arguments)
    {
        var (code, _, error) = await RunUncheckedAsync(_directory.Path, arguments);
        Assert.Equal(ExitCode.Failure, code);
        return Assert.Single(error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    private Dictionary<string, string> Contents() => Directory.EnumerateFiles(
        _directory.Path, "*", SearchOption.AllDirectories).ToDictionary(
        file => Path.GetRelativePath(_directory.Path, file), static file => Convert.ToHexString(File.ReadAllBytes(file)));
}
