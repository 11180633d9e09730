using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests the second session, in which a client sends the renewals of keys.</summary>
public sealed class BypassSessionTests(ITestOutputHelper output) : FakeServerTest(output)
{
    [Fact]
    public async Task Renewal_passes_a_full_client_and_is_retried_with_the_same_number()
    {
        var sessions = 0;
        var client = StartClient(
            Settings with { MaxRequests = 3, AttemptTimeout = TimeSpan.FromHours(1) },
            request => request is RegisterSession
                ? new SessionRegistered(++sessions, TimeSpan.FromHours(1), MaxResults: 1)
                : RejectProbes(request));
        var caller = CreateProbe("caller");
        client.Tell(Command("blocked"), caller);
        var blocked = await NextRequestAsync();
        client.Tell(Command("queued"), caller);
        client.Tell(Command("queued"), caller);
        client.Tell(Command("refused"), caller);
        await caller.ExpectMsgAsync<Overloaded>();

        client.Tell(new ClientRequest(Command("renewal")) { OnOverload = OverloadPolicy.Bypass }, caller);
        var renewal = await NextRequestAsync();
        renewal.Respond(new ShuttingDown(RaftOutcome.Unknown));
        var retry = await NextRequestAsync();
        retry.Respond(new Applied(7, 1, null));

        Assert.Equal(7, (await caller.ExpectMsgAsync<Applied>()).Index);
        Assert.Equal(("renewal", renewal.Session), (Text(retry), retry.Session));
        Assert.NotEqual(blocked.Session.SessionId, renewal.Session.SessionId);
        Assert.NotEqual(((IResponseRef)blocked.From).Client, ((IResponseRef)renewal.From).Client);
    }

    [Fact]
    public async Task Renewal_is_sent_behind_at_most_eight_mebibytes_of_a_flood()
    {
        const int CommandBytes = 1024 * 1024;
        var sessions = 0;
        var client = StartClient(
            Settings with { AttemptTimeout = TimeSpan.FromHours(1) },
            request => request is RegisterSession
                ? new SessionRegistered(++sessions, TimeSpan.FromHours(1), MaxResults: 1000)
                : RejectProbes(request));
        var caller = CreateProbe("caller");
        for (var sent = 0; sent < 30; sent++)
        {
            client.Tell(new Apply(new byte[CommandBytes]), caller);
        }

        var ahead = new List<CapturedRequest> { await NextRequestAsync() };
        client.Tell(new ClientRequest(Command("renewal")) { OnOverload = OverloadPolicy.Bypass }, caller);
        while (await NextRequestAsync() is var next && Text(next) != "renewal")
        {
            ahead.Add(next);
        }

        Assert.Equal(8, ahead.Count);
        ahead[0].Respond(new Applied(1, 1, null));
        Assert.Equal(9, (await NextRequestAsync()).Session.Sequence);
    }
}
