using Raft.Hosting;

namespace Raft.Tests.Hosting;

/// <summary>Tests that Akka.NET does not get to log Raft's secrets with its configuration.</summary>
public sealed class LoggedSecretTests
{
    private const string Secret = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff";

    private const string Client = """
        raft { client-only = on, servers = [{ id = a, address = "akka.tcp://raft@127.0.0.1:1" }] }
        akka { loglevel = OFF, stdout-loglevel = OFF, log-config-on-start = on, remote.dot-netty.tcp.hostname = 127.0.0.1 }
        """;

    [Theory]
    [InlineData("raft.backup.encryption-key")]
    [InlineData("raft.storage.connection-string")]
    [InlineData("raft.groups.locks.storage.connection-string")]
    [InlineData("akka.remote.dot-netty.tcp.ssl.certificate.password")]
    public void Logging_the_configuration_is_refused_if_it_holds_a_secret(string key)
    {
        var refused = Assert.Throws<RaftConfigurationException>(() => Start($"{key} = \"{Secret}\""));

        Assert.StartsWith("akka.log-config-on-start", refused.Message, StringComparison.Ordinal);
        Assert.Contains(key, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, refused.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Configuration_without_a_secret_may_be_logged()
    {
        await using var runtime = Start("raft.backup.encryption-key = none");

        Assert.True(runtime.ActorSystem.Settings.LogConfigOnStart);
    }

    private static RaftRuntime Start(string hocon) => RaftRuntime.Start(raft => raft.AddHocon($"{Client}\n{hocon}").AddLocks());
}
