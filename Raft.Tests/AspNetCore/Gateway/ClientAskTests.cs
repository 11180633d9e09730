using System.Net;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.AspNetCore.Gateway;

namespace Raft.Tests.AspNetCore.Gateway;

/// <summary>Tests that admission control sees each HTTP client address as a separate sender.</summary>
public sealed class ClientAskTests() : Akka.TestKit.Xunit2.TestKit("akka.test.single-expect-default = 10s", "asks")
{
    [Fact]
    public async Task Each_client_address_maps_to_its_own_sender()
    {
        var (first, again) = (await SenderOf("10.0.0.1"), await SenderOf("10.0.0.1"));
        var other = await SenderOf("10.0.0.2");
        var ipv6 = await SenderOf("fe80::1%3");
        Assert.Equal(first, again);
        Assert.Equal(4, new HashSet<ActorPath> { first, other, ipv6, await SenderOf(null) }.Count);
    }

    [Fact]
    public async Task Request_without_a_response_times_out_or_can_be_cancelled()
    {
        await Assert.ThrowsAsync<AskTimeoutException>(
            () => new ClientAsk(Sys).AskAsync(TestActor, "silence", null, TimeSpan.FromMilliseconds(50), default));
        using var cancelled = new CancellationTokenSource();
        var request = new ClientAsk(Sys).AskAsync(TestActor, "silence", null, TimeSpan.FromSeconds(30), cancelled.Token);
        await cancelled.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request);
    }

    private async Task<ActorPath> SenderOf(string? address)
    {
        var response = new ClientAsk(Sys).AskAsync(
            TestActor, "request", address is null ? null : IPAddress.Parse(address), TimeSpan.FromSeconds(10), default);
        await ExpectMsgAsync<string>();
        var sender = LastSender;

        // The sender must also be resolvable by path, which is how a response from another server reaches it.
        ((ExtendedActorSystem)Sys).Provider.ResolveActorRef(sender.Path.ToString()).Tell("response");
        Assert.Equal("response", await response);
        return ProposalSender.Of(sender);
    }
}
