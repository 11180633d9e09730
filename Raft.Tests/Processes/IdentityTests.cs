using System.Diagnostics;
using System.Text.Json;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests that a server's identity is established by its certificate, and by nothing else.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class IdentityTests(ITestOutputHelper output)
{
    private const long HighTerm = 1000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <summary>
    /// A server logs each kind of rejection only once in 30 seconds, so the two impersonations are looked for in different logs.
    /// </summary>
    [Fact]
    public async Task Stolen_client_and_foreign_certificates_cannot_impersonate_a_server()
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var other = new Certificates("another authority");
        var trusted = other.WriteAuthority(directory["trusted.pem"]);
        using var group = NewGroup(
            directory, authority, options => options with { Environment = options.Environment.Add("SSL_CERT_FILE", trusted) });
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        Assert.Equal(KnownOutcome.Done, (await leader.Client.PutAsync("before", "it")).Outcome);
        var before = await group.ConvergedAsync();
        var term = (await leader.Client.StatusAsync())!.Term;
        var (victim, compromised) = (group.Hosts.First(host => host != leader), group.Hosts.Last(host => host != leader));
        var stolen = TlsHocon(directory["authority.pem"], directory[compromised.Id + ".pfx"]);
        var client = authority.WriteServer(directory["app.pfx"], CertificateFault.None, "raft://kv/client/app");
        var foreign = other.WriteServer(directory["forged.pfx"], CertificateFault.None, "raft://kv/server/n2");

        await AssertServerCannotImpersonateAsync(group, leader, victim, term, stolen, compromised.Id);
        await AssertClientCannotImpersonateAsync(group, leader, compromised, term, TlsHocon(directory["authority.pem"], client));
        await AssertOtherAuthorityIsRejectedAsync(group, leader, TlsHocon(string.Empty, foreign, suppress: true));
        await AssertAddressCannotBeClaimedAsync(group, leader, victim, stolen);

        await AssertUnchangedAsync(group, leader, term, before);
        Assert.Equal(KnownOutcome.Done, (await victim.Client.PutAsync("forwarded", "it")).Outcome);
    }

    [Fact]
    public async Task Host_refuses_to_start_with_another_servers_certificate()
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var group = NewGroup(directory, authority);
        authority.WriteServer(directory["n1.pfx"], CertificateFault.None, "raft://kv/server/n2");
        group.Hosts[0].Start();
        Assert.NotEqual(0, await group.Hosts[0].ExitAsync());
        var line = Assert.Single(group.Hosts[0].Error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains(
            "the certificate is issued to server 'n2' of group 'kv', but this is server 'n1' of group 'kv'",
            line,
            StringComparison.Ordinal);
    }

    private static async Task AssertServerCannotImpersonateAsync(
        HostGroup group, HostProcess leader, HostProcess victim, long term, string tls, string owner)
    {
        using var attacker = StartExternalSystem(tls);

        // If accepted, these messages would corrupt a follower's log, stop the leader, or end its term.
        await ForgeAsync(group, attacker, victim, leader, term, repeat: 20);
        await ForgeAsync(group, attacker, leader, victim, term, repeat: 20);

        // This request uses the same connection, so it arrives after all the forged messages. The stolen certificate is a
        // server's, which may send client requests.
        foreach (var host in new[] { victim, leader })
        {
            Assert.IsType<LeaderInfo>(await To(attacker, group, host).Ask<object>(new GetLeader(), Timeout));
            await WaitForLogAsync(group, host, $"the sender's certificate is issued to server '{owner}' of group 'kv'");
        }

        await attacker.Terminate();
    }

    private static async Task AssertClientCannotImpersonateAsync(
        HostGroup group, HostProcess leader, HostProcess victim, long term, string tls)
    {
        using var client = StartExternalSystem(tls);
        await ForgeAsync(group, client, victim, leader, term, repeat: 20);
        await ForgeAsync(group, client, leader, victim, term, repeat: 20);
        Assert.IsType<LeaderInfo>(await To(client, group, victim).Ask<object>(new GetLeader(), Timeout));
        await WaitForLogAsync(group, victim, "the sender's certificate is issued to client 'app' of group 'kv'");

        // The response arrives on a connection that the server opens to the client, and authenticates with its server
        // certificate.
        Assert.IsType<Applied>(await To(client, group, leader).Ask<object>(new ApplyBarrier(), Timeout));
        await client.Terminate();
    }

    /// <summary>The attacker's CA is in the machine's trust store, but not in <c>raft.tls.authority</c>.</summary>
    private static async Task AssertOtherAuthorityIsRejectedAsync(HostGroup group, HostProcess leader, string tls)
    {
        using var attacker = StartExternalSystem(tls);
        await Assert.ThrowsAsync<AskTimeoutException>(
            () => To(attacker, group, leader).Ask<object>(new GetLeader(), TimeSpan.FromSeconds(2)));
        await WaitForLogAsync(group, leader, "has an unknown issuer: raft.tls.authority does not hold 'CN=another authority'");
        await attacker.Terminate();
    }

    private static async Task AssertAddressCannotBeClaimedAsync(
        HostGroup group, HostProcess leader, HostProcess victim, string tls)
    {
        // The attacker claims the leader's address with its own UID. To Akka.NET that looks like a restarted leader.
        using var attacker = StartExternalSystem(
            $"akka.remote.dot-netty.tcp.public-port = {group.AddressOf(leader).Port}\n{tls}");
        await group.EventuallyAsync(() =>
        {
            To(attacker, group, victim).Tell(new GetLeader());
            Assert.Matches(
                $"rejected a message from .*: it is a handshake, .*as the address of server '{leader.Id}'", victim.Output);
            return Task.CompletedTask;
        });
        await attacker.Terminate();
    }

    /// <summary>
    /// Waits for a log line, which leaves the process through a different channel than responses and may arrive later.
    /// </summary>
    private static Task<TimeSpan> WaitForLogAsync(HostGroup group, HostProcess host, string text) => group.EventuallyAsync(() =>
    {
        Assert.Contains(text, host.Output, StringComparison.Ordinal);
        return Task.CompletedTask;
    });

    private static async Task RestartAsync(HostGroup group, HostProcess host, string more)
    {
        Assert.Equal(0, await host.TerminateAsync());
        host.Reconfigure(host.Options.Configuration + more);
        host.Start();
        await group.LeaderAsync();
    }

    /// <summary>Sends the messages that a malicious member could forge in another member's name.</summary>
    private static async Task ForgeAsync(
        HostGroup group, ActorSystem attacker, HostProcess target, HostProcess claimed, long term, int repeat)
    {
        using var status = JsonDocument.Parse((await target.Client.GetPathAsync("/status")).Text);
        Assert.True(GroupIdentity.TryParse(status.RootElement.GetProperty("identity").GetString(), out var identity));
        var last = status.RootElement.GetProperty("lastLogIndex").GetInt64();
        PeerHeader Header(long of) => new(ProtocolVersion.Current, "kv", new ServerId(claimed.Id), new ServerId(target.Id), of)
        {
            Identity = new PeerIdentity(identity, new JournalIdentity(1), default),
        };
        for (var time = 0; time < repeat; time++)
        {
            object[] forged =
            [
                new AppendEntries(Header(term), 1, last, term, [], last),
                new AppendEntries(Header(HighTerm), 1, 0, 0, [], 0),
                new Heartbeat(Header(HighTerm), 1),
                new RequestVote(Header(HighTerm), long.MaxValue / 2, HighTerm, LeadershipTransfer: true),
                new VoteResponse(Header(HighTerm), Granted: true),
                new AppendEntriesResponse(Header(HighTerm), 1, Success: false, 0, 0, 0, NeedsSnapshot: false),
                new TimeoutNow(Header(term)),
            ];
            foreach (var message in forged)
            {
                To(attacker, group, target).Tell(message);
                attacker.ActorSelection(group.AddressOf(target) + "/user/raft-kv").Tell(message);
            }

            await Task.Delay(50);
        }
    }

    private static async Task AssertUnchangedAsync(HostGroup group, HostProcess leader, long term, HostListing before)
    {
        var clock = Stopwatch.StartNew();
        while (clock.Elapsed < TimeSpan.FromSeconds(3))
        {
            foreach (var host in group.Hosts)
            {
                var status = (await host.Client.StatusAsync())!;
                Assert.Equal((term, leader.Id), (status.Term, status.Leader));
            }

            await Task.Delay(200);
        }

        Assert.Equal(before.Keys, (await group.ConvergedAsync()).Keys);
        Assert.Equal(KnownOutcome.Done, (await leader.Client.PutAsync("after", "it")).Outcome);
    }

    private static IActorRef To(ActorSystem system, HostGroup group, HostProcess host) =>
        ((ExtendedActorSystem)system).Provider.ResolveActorRef($"{group.AddressOf(host)}/user/raft-kv");

    private static ActorSystem StartExternalSystem(string tls) => ExternalActorSystem.Start(tls, RaftRemoting.Defaults, "raft");

    private static string TlsHocon(string authority, string certificate, bool suppress = false) =>
        $"\nraft.tls.authority = \"{authority}\"\n{Certificates.Settings(certificate, suppress)}";

    private HostGroup NewGroup(
        TemporaryDirectory directory, Certificates authority, Func<HostOptions, HostOptions>? change = null)
    {
        var pinned = authority.WriteAuthority(directory["authority.pem"]);
        return new HostGroup(
            output,
            options => (change ?? (static same => same))(options with
            {
                Configuration = options.Configuration + TlsHocon(
                    pinned,
                    authority.WriteServer(
                        directory[options.Id + ".pfx"], CertificateFault.None, $"raft://kv/server/{options.Id}")),
            }),
            scheme: "akka.ssl.tcp");
    }

    /// <summary>Tests that tolerate elections, and so run beside others.</summary>
    [Collection(ProcessGroup.RestartCollection)]
    [Trait("Category", ProcessGroup.Category)]
    public sealed class Rollout(ITestOutputHelper output)
    {
        [Fact]
        public async Task Group_enables_certificate_identities_by_a_rolling_restart()
        {
            using var directory = new TemporaryDirectory();
            using var authority = new Certificates("the group's authority");
            var trusted = authority.WriteAuthority(directory["authority.pem"]);
            using var group = new HostGroup(
                output,
                options => options with
                {
                    Configuration = options.Configuration
                        + TlsHocon(trusted, authority.WriteServer(directory[options.Id + ".pfx"]))
                        + "raft.tls.identities = off\n",
                },
                scheme: "akka.ssl.tcp");
            await group.StartAsync();
            await using var load = new WriteLoad(group.Hosts);
            await load.ProgressAsync(group);

            // One server runs with identities = log while the others' certificates do not carry identities yet.
            await RestartAsync(group, group.Hosts[0], "raft.tls.identities = log\n");
            await load.ProgressAsync(group);
            await WaitForLogAsync(group, group.Hosts[0], "raft.tls.identities = on would reject");

            // The new certificates are reloaded without a restart, but open connections keep using the old ones.
            foreach (var host in group.Hosts)
            {
                authority.WriteServer(directory[host.Id + ".pfx"], CertificateFault.None, $"raft://kv/server/{host.Id}");
                await WaitForLogAsync(group, host, "reloaded the certificate");
            }

            foreach (var host in group.Hosts)
            {
                await RestartAsync(group, host, "raft.tls.identities = auto\n");
                await load.ProgressAsync(group);
            }

            await load.PauseAsync();
            load.Check(await group.ConvergedAsync(load.LastIndex));
        }
    }
}
