using Akka.Configuration;
using Raft.Actors.Transport;
using Raft.Host.Settings;

namespace Raft.Tests.Host.Settings;

public sealed class ExposureCheckTests
{
    private const string AllInterfaces = "akka.remote.dot-netty.tcp { hostname = \"0.0.0.0\", public-hostname = \"127.0.0.1\" }";
    private const string Tls = "akka.remote.dot-netty.tcp { enable-ssl = on, ssl { require-mutual-authentication = on } }";

    [Theory]
    [InlineData("", null)]
    [InlineData("host.http-url = \"http://localhost:80\"", null)]
    [InlineData("host.http-url = \"http://127.9.9.9:80\"", null)]
    [InlineData("host.http-url = \"http://[::1]:80\"", null)]
    [InlineData("host.http-url = \"http://*:80\"", "host.insecure = http")]
    [InlineData("host.http-url = \"http://10.0.0.1:80\"", "host.insecure = http")]
    [InlineData("host.http-url = \"http://[::]:80\"", "host.insecure = http")]
    [InlineData("host { insecure = http, http-url = \"http://*:80\" }", null)]
    [InlineData("host { insecure = on, http-url = \"http://*:80\" }", null)]
    [InlineData(AllInterfaces, "host.insecure = on")]
    [InlineData(AllInterfaces + "\nhost.insecure = http", "host.insecure = on")]
    [InlineData(AllInterfaces + "\nhost.insecure = on", null)]
    [InlineData(AllInterfaces + "\nraft.tls.insecure = on", null)]
    [InlineData(AllInterfaces + "\n" + Tls, null)]
    [InlineData(AllInterfaces + "\n" + Tls + "\nakka.remote.dot-netty.tcp.ssl.suppress-validation = on", "host.insecure = on")]
    [InlineData(
        AllInterfaces + "\n" + Tls + "\nakka.remote.dot-netty.tcp.ssl.require-mutual-authentication = off", "host.insecure = on")]
    [InlineData(AllInterfaces + "\n" + Tls + "\nhost.http-url = \"http://*:80\"", "host.insecure = http")]
    [InlineData(AllInterfaces + "\nhost.http-url = \"http://*:80\"", "host.insecure = on")]
    public void Unprotected_listener_on_a_non_loopback_address_requires_the_insecure_setting(
        string settings, string? expectedRemedy)
    {
        var configuration = NodeConfiguration.Create(ConfigurationFactory.ParseString($$"""
            {{settings}}
            raft { server-id = n1, group = kv }
            akka.remote.dot-netty.tcp.port = 4053
            """).WithFallback(ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp.hostname = \"127.0.0.1\""))
            .WithFallback(NodeConfiguration.Defaults()));
        if (expectedRemedy is null)
        {
            Assert.Equal(
                settings.Contains("insecure =", StringComparison.Ordinal), ExposureCheck.Require([configuration]) is not null);
        }
        else
        {
            Assert.Contains(
                expectedRemedy,
                Assert.Throws<RaftConfigurationException>(() => ExposureCheck.Require([configuration])).Message,
                StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("hostname = localhost", false)]
    [InlineData("hostname = \"::1\"", false)]
    [InlineData("hostname = \"::\"", true)]
    [InlineData("hostname = \"no.such.host.invalid\"", true)]
    public void Akka_Remote_counts_as_exposed_when_it_listens_on_a_non_loopback_address(string tcp, bool isExposed) =>
        Assert.Equal(
            isExposed,
            Remoting.FindExposure(ConfigurationFactory.ParseString($"akka.remote.dot-netty.tcp {{ {tcp} }}")) is not null);
}
