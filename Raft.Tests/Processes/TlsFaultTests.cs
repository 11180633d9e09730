using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests that a bad certificate, or another program on a server's port, affects only that server. The others keep working,
/// log why they cannot connect to it, and reconnect once it is fixed.
/// </summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class TlsFaultTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(CertificateFault.Expired, "expired at")]
    [InlineData(CertificateFault.WrongName, "has the wrong host name: it is valid for 'elsewhere.example'")]
    public async Task Follower_with_a_bad_certificate_is_rejected_and_rejoins_when_its_file_is_replaced(
        CertificateFault fault, string reason)
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var group = NewGroup(directory, authority);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var follower = group.Hosts.First(host => host != leader);
        var others = group.Hosts.Where(host => host != follower).ToArray();

        follower.Kill();
        authority.WriteServer(directory[follower.Id + ".pfx"], fault, NameOf(follower.Id));
        follower.Start();
        await WaitForLogAsync(group, leader, reason);
        if (fault != CertificateFault.WrongName)
        {
            // The follower also opens connections once it stops receiving heartbeats, and then logs that the reason for the
            // rejection is in the peer's log. (The accepting side does not check the host name.)
            await WaitForLogAsync(group, follower, "it may have rejected this server's certificate; see its log for the reason");
            await group.EventuallyAsync(() =>
            {
                Assert.Matches(
                    $"rejected a connection from 127.0.0.1: its certificate .*{reason}",
                    string.Concat(others.Select(static host => host.Output)));
                return Task.CompletedTask;
            });
        }

        await AssertAcceptsWritesAsync(group, others);
        Assert.False(follower.HasExited);
        HostProcess? connector = null;
        await group.EventuallyAsync(() =>
        {
            connector = others.FirstOrDefault(
                static host => host.Output.Contains("failed to establish TLS with", StringComparison.Ordinal));
            Assert.NotNull(connector);
            return Task.CompletedTask;
        });

        // Fix the certificate without restarting any process.
        authority.WriteServer(directory[follower.Id + ".pfx"], CertificateFault.None, NameOf(follower.Id));
        await group.LeaderAsync();
        Assert.Equal(KnownOutcome.Done, (await leader.Client.PutAsync("after", "mending")).Outcome);
        await group.ConvergedAsync();
        Assert.Contains("reloaded the certificate", follower.Output, StringComparison.Ordinal);

        // Only the leader connects to every server. On a busy machine, the server whose connection failed may no longer be
        // the leader.
        await group.EventuallyAsync(async () =>
        {
            if (await group.LeaderAsync() != connector)
            {
                await connector!.Client.AdministerAsync(HttpMethod.Post, $"/leader?to={connector!.Id}");
            }

            Assert.Contains("was restored", connector!.Output, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task Silent_program_on_a_followers_port_does_not_affect_the_other_servers()
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var group = NewGroup(directory, authority, "akka.remote.dot-netty.tcp.connection-timeout = 1s\n");
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var follower = group.Hosts.First(host => host != leader);
        var others = group.Hosts.Where(host => host != follower).ToArray();
        follower.Kill();
        await using (new Impostor(group.AddressOf(follower).Port!.Value, "silent"))
        {
            await WaitForLogAsync(group, leader, "did not respond to the TLS handshake within 1 s");
            await AssertAcceptsWritesAsync(group, others);
        }

        follower.Start();
        await group.LeaderAsync();
        await group.ConvergedAsync();
    }

    [Theory]
    [InlineData("closes", "closed the connection during the TLS handshake")]
    [InlineData("resets", "reset the connection during the TLS handshake")]
    public async Task Host_logs_how_a_foreign_program_on_a_peers_port_ended_the_handshake(string behaviour, string reason)
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var group = NewGroup(directory, authority);
        await using (new Impostor(group.AddressOf(group.Hosts[1]).Port!.Value, behaviour))
        {
            group.Hosts[0].Start();
            await WaitForLogAsync(group, group.Hosts[0], reason);
        }
    }

    [Fact]
    public async Task Host_keeps_waiting_for_a_leader_while_a_foreign_program_holds_a_peers_port()
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var group = NewGroup(directory, authority);
        await using (new Impostor(group.AddressOf(group.Hosts[1]).Port!.Value, "http"))
        {
            group.Hosts[0].Start();
            await WaitForLogAsync(group, group.Hosts[0], "does not use TLS");
            await Task.Delay(TimeSpan.FromSeconds(2));
            Assert.Equal(200, (await group.Hosts[0].Client.GetPathAsync("/health/live")).Status);
        }

        group.Hosts[1].Start();
        group.Hosts[2].Start();
        await group.LeaderAsync();
    }

    [Fact]
    public async Task Host_exits_with_the_reason_if_its_actor_system_terminates_before_a_leader_is_elected()
    {
        using var group = new HostGroup(output, options => options with
        {
            Configuration = options.Configuration + """
                akka {
                  actor.provider = cluster
                  cluster {
                    seed-nodes = ["akka.tcp://raft@127.0.0.1:1"]
                    shutdown-after-unsuccessful-join-seed-nodes = 2s
                    downing-provider-class = ""
                  }
                }
                """,
        });
        group.Hosts[0].Start();
        Assert.NotEqual(0, await group.Hosts[0].ExitAsync());
        Assert.Contains(
            "n1: the actor system has shut itself down, because of ClusterJoinUnsuccessfulReason",
            group.Hosts[0].Error,
            StringComparison.Ordinal);
    }

    private HostGroup NewGroup(TemporaryDirectory directory, Certificates authority, string configuration = "")
    {
        var trusted = authority.WriteAuthority(directory["authority.pem"]);
        return new HostGroup(
            output,
            options => options with
            {
                Files = [RepositoryFile("hocon/tls.conf")],
                Configuration = options.Configuration + configuration + $$"""
                    raft.tls.authority = "{{trusted}}"
                    akka.remote.dot-netty.tcp.ssl.certificate {
                      path = "{{WriteCertificate(options.Id)}}"
                      password = "{{Certificates.Password}}"
                    }

                    """,
            },
            scheme: "akka.ssl.tcp");

        string WriteCertificate(string id) => authority.WriteServer(directory[id + ".pfx"], CertificateFault.None, NameOf(id));
    }

    private static string NameOf(string id) => $"raft://kv/server/{id}";

    // Followers do not send messages to each other, so it is the leader that connects and logs the failure.
    private static Task<TimeSpan> WaitForLogAsync(HostGroup group, HostProcess host, string text) => group.EventuallyAsync(() =>
    {
        Assert.False(host.HasExited, $"{host.Id} has exited");
        Assert.Contains(text, host.Output, StringComparison.Ordinal);
        return Task.CompletedTask;
    });

    /// <summary>
    /// Asserts that the other servers keep accepting writes, for long enough that each retries the faulty server several
    /// times.
    /// </summary>
    private static async Task AssertAcceptsWritesAsync(HostGroup group, HostProcess[] others)
    {
        for (var write = 0; write < 10; write++)
        {
            await Task.Delay(200);
            Assert.All(others, static host => Assert.False(host.HasExited));
            var leader = await group.LeaderAsync(others);
            Assert.Equal(KnownOutcome.Done, (await leader.Client.PutAsync("meanwhile", $"{write}")).Outcome);
        }
    }

    private static string RepositoryFile(string name, [CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", name));

    /// <summary>A foreign program that listens on a server's port.</summary>
    private sealed class Impostor : IAsyncDisposable
    {
        private readonly TcpListener _listener;
        private readonly string _behaviour;
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _serving;
        private ImmutableList<Socket> _silent = [];

        public Impostor(int port, string behaviour)
        {
            _behaviour = behaviour;
            _listener = new TcpListener(IPAddress.Loopback, port);
            _listener.Start();
            _serving = ServeAsync();
        }

        public async ValueTask DisposeAsync()
        {
            // Stop the accept loop first, because a stopped listener throws on the next accept.
            await _stop.CancelAsync();
            await _serving;
            _listener.Stop();
            _stop.Dispose();
            _silent.ForEach(static socket => socket.Dispose());
        }

        private async Task ServeAsync()
        {
            while (true)
            {
                Socket socket;
                try
                {
                    socket = await _listener.AcceptSocketAsync(_stop.Token);
                }
                catch (OperationCanceledException)
                {
                    return;
                }

                // Wait for the first bytes, so that the failure occurs during the handshake.
                _ = await socket.ReceiveAsync(new byte[4096]);
                switch (_behaviour)
                {
                    case "http":
                        await socket.SendAsync(Encoding.ASCII.GetBytes(
                            "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"));
                        break;
                    case "resets":
                        socket.LingerState = new LingerOption(enable: true, seconds: 0);
                        break;
                    case "silent":
                        _silent = _silent.Add(socket);
                        continue;
                }

                socket.Dispose();
            }
        }
    }
}
