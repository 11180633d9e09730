using System.Globalization;
using Raft.Tests.Actors.Transport.Classic.Filtering;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests how a host handles messages from an attacker who can reach its port.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class HostileMessagesTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    /// <summary>The ids of the serializers for which Akka.NET resolves the manifest as a type name.</summary>
    private static readonly int[] Serializers = [0, 1, 2, 3, 4, 6, 7, 8, 22];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Type_name_nested_deeply_enough_to_overflow_the_stack_does_not_crash_the_host(bool tls)
    {
        const int Depth = 30_000;
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var group = NewGroup(directory, authority, tls);
        await group.StartAsync();
        var host = await group.LeaderAsync();
        var process = host.ProcessId;
        var secured = tls ? TlsOf(directory, authority) : string.Empty;
        var attacker = ExternalActorSystem.Start(
            secured + Forgery.Hocon + "akka.remote.dot-netty.tcp { maximum-frame-size = 8MiB, send-buffer-size = 8MiB }",
            RaftRemoting.Defaults);
        try
        {
            const string List = "System.Collections.Generic.List`1[[";
            var name = $"{string.Concat(Enumerable.Repeat(List, Depth))}System.Int32{new string(']', 2 * Depth)}";
            foreach (var serializer in Serializers)
            {
                To("/user/nobody").Tell(new Forgery(serializer, name, [1]));
            }

            Assert.IsType<LeaderInfo>(await To("/user/raft-kv").Ask<object>(new GetLeader(), Timeout));
            Assert.False(host.HasExited);
            Assert.Equal(process, host.ProcessId);
            Assert.Equal(KnownOutcome.Done, (await host.Client.PutAsync("after", "it")).Outcome);
            var line = Assert.Single(
                host.Output.Split('\n'), static line => line.Contains("rejected a message", StringComparison.Ordinal));
            Assert.DoesNotContain(List + List + List, line, StringComparison.Ordinal);
        }
        finally
        {
            await attacker.Terminate();
        }

        IActorRef To(string path) => ((ExtendedActorSystem)attacker).Provider.ResolveActorRef(group.Addresses[0] + path);
    }

    /// <summary>
    /// Without certificates a server cannot authenticate the sender, but it can detect that a response is unsolicited.
    /// </summary>
    [Fact]
    public async Task Forged_responses_to_guessable_actor_paths_change_no_role_and_crash_no_host()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var host = await group.LeaderAsync();
        Assert.Equal(KnownOutcome.Done, (await host.Client.PutAsync("before", "it")).Outcome);
        var processes = group.Hosts.Select(static member => member.ProcessId).ToArray();
        using var attacker = ExternalActorSystem.Start();
        var before = new List<RaftStatus>();
        foreach (var address in group.Addresses)
        {
            before.Add(await To(address, "/user/raft-kv").Ask<RaftStatus>(new GetStatus(), Timeout));
        }

        foreach (var receiver in before)
        {
            var address = group.Addresses[int.Parse(receiver.ServerId.Value[1..], CultureInfo.InvariantCulture) - 1];
            foreach (var sender in before.Where(other => other != receiver))
            {
                var header = new PeerHeader(ProtocolVersion.Current, "kv", sender.ServerId, receiver.ServerId, receiver.Term)
                {
                    Identity = new PeerIdentity(receiver.Identity, sender.Journal, receiver.Journal),
                };
                var name = $"{sender.ServerId}-{receiver.Term}";
                foreach (var path in new[]
            {
                "", "/node", $"/node/replicator-{name}", $"/node/heartbeat-{name}",
                $"/node/snapshot-{name}-1", $"/node/probe-{name}",
            })
                {
                    foreach (var response in ForgedResponses(header))
                    {
                        To(address, "/user/raft-kv" + path).Tell(response);
                    }
                }
            }
        }

        Assert.Equal(KnownOutcome.Done, (await host.Client.PutAsync("after", "it")).Outcome);
        foreach (var (address, previous) in group.Addresses.Zip(before))
        {
            // This request uses the same connection, so it arrives after all the forged messages.
            var after = await To(address, "/user/raft-kv").Ask<RaftStatus>(new GetStatus(), Timeout);
            Assert.Equal((previous.Role, previous.Term, previous.LeaderId), (after.Role, after.Term, after.LeaderId));
        }

        Assert.Equal(processes, group.Hosts.Select(static member => member.ProcessId));
        await group.EventuallyAsync(() =>
        {
            Assert.All(
                group.Hosts,
                static member => Assert.Contains("it is an unsolicited response", member.Output, StringComparison.Ordinal));
            return Task.CompletedTask;
        });
        Assert.All(group.Hosts, static member =>
        {
            Assert.False(member.HasExited);
            Assert.DoesNotContain("will restart in", member.Output, StringComparison.Ordinal);
            Assert.InRange(
                member.Output.Split('\n')
                    .Count(static line => line.Contains("it is an unsolicited response", StringComparison.Ordinal)),
                1,
                4);
        });

        IActorRef To(string address, string path) => ((ExtendedActorSystem)attacker).Provider.ResolveActorRef(address + path);
    }

    private static IEnumerable<IPeerMessage> ForgedResponses(PeerHeader header)
    {
        for (var term = header.Term; term < header.Term + 3; term++)
        {
            var now = header with { Term = term };
            yield return new PreVoteResponse(now, term, Granted: true);
            yield return new VoteResponse(now, Granted: true);
            yield return new HeartbeatResponse(now, 1);
            yield return new AppendEntriesResponse(now, 1, true, 1_000_000, 0, 0);
            yield return new AppendEntriesResponse(now, 1, false, 0, 1, 1);
            yield return new InstallSnapshotResponse(now, 1, InstallStatus.Installed, 0);
            yield return new BootstrapVoteResponse(now, null);
        }
    }

    [Fact]
    public async Task Host_ignores_remote_stop_messages_even_with_the_inbound_filter_disabled()
    {
        const string FilterDisabled = "\nraft.inbound-filter.enabled = off\n";
        using var group = new HostGroup(
            output, static options => options with { Configuration = options.Configuration + FilterDisabled }, size: 1);
        await group.StartAsync();
        var host = await group.LeaderAsync();
        var address = group.Addresses[0];
        using var attacker = ExternalActorSystem.Start();
        var raft = (IInternalActorRef)((ExtendedActorSystem)attacker).Provider.ResolveActorRef(address + "/user/raft-kv");
        Assert.IsType<LeaderInfo>(await raft.Ask<object>(new GetLeader(), Timeout));
        raft.Tell(PoisonPill.Instance);
        raft.Stop();
        attacker.ActorSelection(address + "/user/raft-kv").Tell(PoisonPill.Instance);
        attacker.ActorSelection(address + "/user/raft-kv/*").Tell(PoisonPill.Instance);
        attacker.ActorSelection(address + "/user").Tell(PoisonPill.Instance);

        // This request uses the same connection, so it arrives after all the stop messages.
        Assert.IsType<LeaderInfo>(await raft.Ask<object>(new GetLeader(), Timeout));
        Assert.Equal(KnownOutcome.Done, (await host.Client.PutAsync("after", "it")).Outcome);
        await attacker.Terminate();
    }

    private HostGroup NewGroup(TemporaryDirectory directory, Certificates authority, bool tls) =>
        tls ? HostGroup.WithTls(output, directory, authority, size: 1) : new HostGroup(output, size: 1);

    // The attacker does not validate the host's certificate.
    private static string TlsOf(TemporaryDirectory directory, Certificates authority) =>
        Certificates.Settings(authority.WriteServer(directory["stranger.pfx"]), suppress: true);
}
