using Akka.Configuration;
using Akka.Event;
using Raft.Actors.Transport.Tls;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport.Tls;

/// <summary>Tests that trusted CA certificates are reloaded when their files change.</summary>
public sealed class TrustedAuthoritiesTests : Akka.TestKit.Xunit2.TestKit
{
    private readonly TemporaryDirectory _directory = new();
    private readonly Certificates _first = new("the first");
    private readonly Certificates _second = new("the second");

    [Fact]
    public void CA_files_are_combined_and_reloaded_when_they_change()
    {
        _first.WriteAuthority(_directory["a.pem"]);
        _second.WriteAuthority(_directory["b.pem"]);
        using var both = New("a.pem", "b.pem");
        Assert.Equal(["CN=the first", "CN=the second"], Names(both));
        using var single = New("a.pem");
        Assert.Equal(["CN=the first"], Names(single));
        _second.WriteAuthority(_directory["a.pem"]);
        EventFilter.Info(contains: "reloaded the CA certificates").ExpectOne(single.Refresh);
        Assert.Equal(["CN=the second"], Names(single));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void File_that_becomes_unusable_keeps_the_previous_CAs_and_logs_one_warning()
    {
        _first.WriteAuthority(_directory["a.pem"]);
        using var authorities = New("a.pem");
        File.WriteAllText(_directory["a.pem"], "half a");
        EventFilter.Warning(contains: "the file contains no PEM certificate").ExpectOne(authorities.Refresh);
        EventFilter.Warning().Expect(0, authorities.Refresh);
        File.Delete(_directory["a.pem"]);
        EventFilter.Warning(contains: "the file cannot be read").ExpectOne(authorities.Refresh);
        Assert.Equal(["CN=the first"], Names(authorities));
        _second.WriteAuthority(_directory["a.pem"]);
        authorities.Refresh();
        Assert.Equal(["CN=the second"], Names(authorities));
    }

    [Fact]
    public void Unusable_CA_file_is_rejected_at_startup_with_the_reason()
    {
        Assert.Contains(
            "the file cannot be read", Assert.Throws<ConfigurationException>(() => New("a.pem")).Message,
            StringComparison.Ordinal);
        File.WriteAllText(_directory["a.pem"], string.Empty);
        Assert.Contains(
            "contains no PEM certificate",
            Assert.Throws<ConfigurationException>(() => New("a.pem")).Message,
            StringComparison.Ordinal);
        File.WriteAllText(_directory["a.pem"], "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
        Assert.Contains(
            "contains an invalid certificate", Assert.Throws<ConfigurationException>(() => New("a.pem")).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Bundle_of_many_CAs_is_refused_at_startup_and_at_a_reload()
    {
        _first.WriteAuthority(_directory["a.pem"]);
        using var authorities = New("a.pem");
        var files = Enumerable.Range(0, 11).Select(static number => $"{number}.pem").ToArray();
        foreach (var file in files)
        {
            using var stranger = new Certificates(file);
            stranger.WriteAuthority(_directory[file]);
            File.AppendAllText(_directory["a.pem"], "\n" + File.ReadAllText(_directory[file]));
        }

        authorities.Refresh();

        Assert.Equal(["CN=the first"], Names(authorities));
        Assert.Matches("12 root CAs", Assert.Throws<ConfigurationException>(() => New("a.pem")).Message);
        Assert.Throws<ConfigurationException>(() => New(files));
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        _first.Dispose();
        _second.Dispose();
        _directory.Dispose();
    }

    private static string[] Names(TrustedAuthorities authorities) =>
        [.. authorities.Policy.CustomTrustStore.Select(static certificate => certificate.Subject).Order(StringComparer.Ordinal)];

    private TrustedAuthorities New(params string[] files) =>
        new("some.setting", [.. files.Select(file => _directory[file])], Logging.GetLogger(Sys, "tls"), TimeProvider.System);
}
