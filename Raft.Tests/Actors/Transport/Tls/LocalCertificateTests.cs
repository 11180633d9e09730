using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.IO;
using Akka.Remote.Transport.DotNetty;
using Raft.Actors.Transport.Errors;
using Raft.Actors.Transport.Identity;
using Raft.Actors.Transport.Tls;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport.Tls;

/// <summary>Tests that a process reloads its own certificate when the file changes.</summary>
public sealed class LocalCertificateTests : Akka.TestKit.Xunit2.TestKit
{
    private const string Identity = "raft://main/server/n1";

    private readonly TemporaryDirectory _directory = new();
    private readonly Certificates _authority = new("an authority");

    private CertificateFile PfxFile => new(_directory["n1.pfx"], Certificates.Password, X509KeyStorageFlags.DefaultKeySet);

    [Fact]
    public void Changed_certificate_file_is_reloaded()
    {
        _authority.WriteServer(PfxFile.Path);
        using var localCertificate = New();
        var before = localCertificate.Current.TargetCertificate.Thumbprint;
        localCertificate.Refresh();
        Assert.Equal(before, localCertificate.Current.TargetCertificate.Thumbprint);
        _authority.WriteServer(PfxFile.Path);
        EventFilter.Info(contains: "reloaded the certificate").ExpectOne(localCertificate.Refresh);
        Assert.NotEqual(before, localCertificate.Current.TargetCertificate.Thumbprint);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void File_that_becomes_unusable_keeps_the_previous_certificate_and_logs_one_warning()
    {
        _authority.WriteServer(PfxFile.Path);
        using var localCertificate = New();
        var before = localCertificate.Current.TargetCertificate.Thumbprint;
        File.WriteAllText(PfxFile.Path, "half a");
        EventFilter.Warning(contains: "it must be a .pfx file").ExpectOne(localCertificate.Refresh);
        EventFilter.Warning().Expect(0, localCertificate.Refresh);
        File.Delete(PfxFile.Path);
        EventFilter.Warning(contains: "the file does not exist").ExpectOne(localCertificate.Refresh);
        EventFilter.Warning().Expect(0, localCertificate.Refresh);
        Assert.Equal(before, localCertificate.Current.TargetCertificate.Thumbprint);
        _authority.WriteServer(PfxFile.Path);
        localCertificate.Refresh();
        Assert.NotEqual(before, localCertificate.Current.TargetCertificate.Thumbprint);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Expired_or_not_yet_valid_certificate_does_not_replace_a_valid_one()
    {
        _authority.WriteServer(PfxFile.Path);
        var clock = new OffsetClock();
        using var localCertificate = new LocalCertificate(PfxFile, Logging.GetLogger(Sys, "tls"), clock);
        var before = localCertificate.Current.TargetCertificate.Thumbprint;
        var left = localCertificate.RemainingValidity.TotalDays;
        Assert.InRange(CertificateMeter.DaysLeft!.Value, double.MinValue, left);

        _authority.WriteServer(PfxFile.Path, CertificateFault.Expired);
        EventFilter.Warning(contains: "expired at").ExpectOne(localCertificate.Refresh);
        EventFilter.Warning().Expect(0, localCertificate.Refresh);
        _authority.WriteServer(PfxFile.Path, CertificateFault.NotYetValid);
        EventFilter.Warning(contains: "is not valid before").ExpectOne(localCertificate.Refresh);
        Assert.Equal(before, localCertificate.Current.TargetCertificate.Thumbprint);

        // The unchanged file is loaded once its certificate becomes valid.
        clock.Ahead = TimeSpan.FromDays(1) + TimeSpan.FromMinutes(1);
        localCertificate.Refresh();
        Assert.NotEqual(before, localCertificate.Current.TargetCertificate.Thumbprint);
    }

    [Fact]
    public void Expired_certificate_is_replaced_even_by_one_that_is_not_yet_valid()
    {
        _authority.WriteServer(PfxFile.Path, CertificateFault.Expired);
        using var localCertificate = New();
        var before = localCertificate.Current.TargetCertificate.Thumbprint;
        Assert.True(localCertificate.RemainingValidity < TimeSpan.Zero);
        _authority.WriteServer(PfxFile.Path, CertificateFault.NotYetValid);
        localCertificate.Refresh();
        Assert.NotEqual(before, localCertificate.Current.TargetCertificate.Thumbprint);
    }

    [Theory]
    [InlineData(CertificateFault.NoClientUsage, Identity, "lacks client authentication")]
    [InlineData(CertificateFault.NoServerUsage, Identity, "lacks server authentication")]
    [InlineData(CertificateFault.SelfSigned, Identity, "is self-signed")]
    [InlineData(CertificateFault.WrongName, Identity, "has the wrong host name")]
    [InlineData(CertificateFault.None, "raft://main/server/n2", "but it runs server n1")]
    [InlineData(CertificateFault.None, "raft://other/server/n1", "but it runs server n1")]
    [InlineData(CertificateFault.None, "raft://main/client/n1", "but it runs server n1")]
    public void Certificate_that_peers_would_refuse_is_reported_and_replaces_no_good_one(
        CertificateFault fault, string identity, string reason)
    {
        _authority.WriteServer(PfxFile.Path, CertificateFault.None, Identity);
        using var running = NewOfServer();
        var before = running.Current.TargetCertificate.Thumbprint;
        Assert.Null(running.Problem);

        _authority.WriteServer(PfxFile.Path, fault, identity);
        running.Refresh();
        using var restarted = NewOfServer();

        Assert.Equal(before, running.Current.TargetCertificate.Thumbprint);
        foreach (var certificate in new[] { running, restarted })
        {
            Assert.Contains(reason, certificate.Problem);
        }

        _authority.WriteServer(PfxFile.Path, CertificateFault.None, Identity);
        foreach (var certificate in new[] { running, restarted })
        {
            certificate.Refresh();
            Assert.Null(certificate.Problem);
        }
    }

    [Fact]
    public void Remaining_validity_ends_with_the_authority_that_expires_first()
    {
        _authority.WriteServer(PfxFile.Path, CertificateFault.OutlivesAuthority, Identity);

        using var localCertificate = NewOfServer();

        Assert.InRange(localCertificate.RemainingValidity.TotalDays, 98, 100);
    }

    [Fact]
    public void Certificate_that_expires_soon_logs_a_warning()
    {
        _authority.WriteServer(PfxFile.Path, CertificateFault.ExpiresSoon);
        EventFilter.Warning(contains: "expires at").ExpectOne(() => New().Dispose());
    }

    [Theory]
    [InlineData("", "the file does not exist")]
    [InlineData("text", "it must be a .pfx file")]
    [InlineData("no key", "the file contains no certificate with a private key")]
    public void Unusable_certificate_is_rejected_at_startup_with_the_reason(string content, string reason)
    {
        if (content == "no key")
        {
            using var certificate = _authority.CreateServerCertificate("n1");
            using var bare = X509CertificateLoader.LoadCertificate(certificate.RawData);
            File.WriteAllBytes(PfxFile.Path, bare.Export(X509ContentType.Pkcs12, Certificates.Password));
        }
        else if (content.Length > 0)
        {
            File.WriteAllText(PfxFile.Path, content);
        }

        Assert.Contains(reason, Assert.Throws<ConfigurationException>(New).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Certificate_of_a_source_is_awaited_at_the_start_and_then_rotates()
    {
        _authority.WriteServer(PfxFile.Path);
        using var first = _authority.CreateServerCertificate("n1");
        using var second = _authority.CreateServerCertificate("n1");
        var supplied = first;

        using var fromFolder = await LoadAsync(TlsCertificateSource.FromFolder(_directory.Path, Certificates.Password));
        using var rotating = await LoadAsync(TlsCertificateSource.FromCallback(() => supplied));
        supplied = second;

        await Poll.UntilPassedAsync(() =>
        {
            rotating.Refresh();
            Assert.Equal(second.Thumbprint, rotating.Current.TargetCertificate.Thumbprint);
            return Task.CompletedTask;
        });

        async Task<LocalCertificate> LoadAsync(TlsCertificateSource source)
        {
            var setup = DotNettySslSetup.FromSource(source, false, true, false, null);
            var system = ActorSystem.Create("source", ActorSystemSetup.Create(setup));
            try
            {
                return TlsSettings.LoadCertificate(system, Config.Empty, Log);
            }
            finally
            {
                await system.Terminate();
            }
        }
    }

    [Theory]
    [InlineData("common-name = n1", "common-name = 'n1'")]
    [InlineData("path = \".\"", "this is a folder")]
    public void Rotation_setting_of_Akkas_own_transport_is_refused_by_name(string setting, string reason) => Assert.Contains(
        reason, Assert.Throws<ConfigurationException>(() => TlsSettings.FileOf(setting).Read()).Message);

    [Fact]
    public void Alert_is_recognized_in_the_words_of_Windows() => Assert.True(ConnectionErrors.IsAlert(
        new IOException("Authentication failed because the remote party sent a TLS alert: 'BadCertificate'.")));

    protected override void AfterAll()
    {
        base.AfterAll();
        _authority.Dispose();
        _directory.Dispose();
    }

    private LocalCertificate New() => new(PfxFile, Logging.GetLogger(Sys, "tls"), new OffsetClock());

    private LocalCertificate NewOfServer()
    {
        var log = Logging.GetLogger(Sys, "tls");
        var file = _authority.WriteAuthority(_directory["authority.pem"]);
        var policy = new GroupCertificatePolicy(IdentitySettings.Create($"raft.tls.authority = {HoconText.Quote(file)}"));
        var settings = new TlsSettings { Mutual = true, IgnoredErrors = SslPolicyErrors.None, Validator = null };
        var check = new OwnCertificateCheck(settings, policy, new TrustedAuthorities("test", [file], log, new OffsetClock()));
        check.AddServer("main", new ServerId("n1"), "127.0.0.1");
        return new LocalCertificate(PfxFile, log, new OffsetClock(), check);
    }

    private sealed class OffsetClock : TimeProvider
    {
        public TimeSpan Ahead { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Ahead;

        // Disable the timer, because the tests call Refresh themselves. A periodic refresh would log the expected warning
        // before they listen for it.
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
