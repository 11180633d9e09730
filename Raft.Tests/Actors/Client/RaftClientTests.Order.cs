namespace Raft.Tests.Actors.Client;

/// <summary>Tests the order of a client's commands, and the context of their responses.</summary>
public sealed partial class RaftClientTests
{
    private static readonly CommandOutOfOrder OutOfOrder = new("an earlier command is missing");

    [Fact]
    public async Task Refused_commands_are_resent_in_order_and_before_a_new_one()
    {
        var (client, sent) = await SendThreeAsync();
        sent[2].Respond(new NotLeader(default, null));
        sent[1].Respond(new NotLeader(default, null));
        client.Tell(Command("d"), _caller);
        await ExpectNothingSentAsync(client);
        sent[0].Respond(new NotLeader(default, null));

        foreach (var expected in new[] { ("a", 0L), ("b", 1L), ("c", 2L) })
        {
            var retry = await NextRequestAsync();
            Assert.Equal(expected, (Text(retry), retry.Session.PreviousSequence));
        }

        Array.ForEach(sent, static request => request.Respond(new Applied(41, 1, null)));
        Assert.Equal("d", Text(await NextRequestAsync()));
    }

    [Fact]
    public async Task Command_behind_a_failed_one_is_resent_without_waiting_for_it()
    {
        var (_, sent) = await SendThreeAsync();
        sent[1].Respond(new TooLarge(10, 5));
        sent[0].Respond(new Applied(41, 1, null));
        sent[2].Respond(OutOfOrder);

        var retry = await NextRequestAsync();
        Assert.Equal(("c", 0L), (Text(retry), retry.Session.PreviousSequence));
    }

    [Fact]
    public async Task Unsupported_command_fails_as_soon_as_a_later_one_waits_for_it()
    {
        var (client, sent) = await SendThreeAsync(MaxTimeout);
        sent[0].Respond(new CommandNotSupported("a"));
        Assert.Equal("a", (await _caller.ExpectMsgAsync<CommandNotSupported>()).Reason);

        // The newest command delays no other, so it is retried.
        sent[2].Respond(new CommandNotSupported("c"));
        await ExpectNothingSentAsync(client);
        Assert.Empty(_caller.Messages);

        client.Tell(Command("d"), _caller);
        Assert.Equal("c", (await _caller.ExpectMsgAsync<CommandNotSupported>()).Reason);
    }

    [Fact]
    public async Task Commands_of_an_expired_session_start_over_in_order_whichever_response_is_first()
    {
        var (client, sent) = await SendThreeAsync();
        sent[2].Respond(new SessionExpired(40));
        client.Tell(Command("d"), _caller);
        sent[1].Respond(new SessionExpired(40));
        await ExpectNothingSentAsync(client);
        sent[0].Respond(new SessionExpired(40));
        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(50, TimeSpan.FromHours(1), MaxResults: 256));

        foreach (var expected in new[] { "a", "b", "c", "d" })
        {
            var retry = await NextRequestAsync();
            Assert.Equal((expected, 50), (Text(retry), retry.Session.SessionId));
        }
    }

    [Fact]
    public async Task Results_and_failures_return_with_the_context_of_their_request()
    {
        var client = Start(registersSession: true, MaxTimeout, maxRequests: 2);
        client.Tell(new ClientRequest(new Read("q")) { Context = "read" }, _caller);
        var read = await NextRequestAsync();
        client.Tell(new ClientRequest(Command("a")) { Context = "write" }, _caller);
        var write = await NextRequestAsync();
        client.Tell(new ClientRequest(Command("b")) { Context = "excess" }, _caller);
        write.Respond(new TooLarge(10, 5));
        read.Respond(new ReadResult(4, "x"));

        Assert.True(await _caller.ExpectMsgAsync<ClientResponse>() is { Response: Overloaded, Context: "excess" });
        Assert.Equal(new ClientResponse(new TooLarge(10, 5), "write"), await _caller.ExpectMsgAsync<ClientResponse>());
        Assert.Equal(new ClientResponse(new ReadResult(4, "x"), "read"), await _caller.ExpectMsgAsync<ClientResponse>());
    }

    private static TimeSpan MaxTimeout => TimeSpan.FromMinutes(5);

    private async Task<(IActorRef Client, CapturedRequest[] Sent)> SendThreeAsync(TimeSpan? timeout = null)
    {
        var client = Start(attemptTimeout: MaxTimeout);
        foreach (var text in new[] { "a", "b", "c" })
        {
            client.Tell(new ClientRequest(Command(text), timeout), _caller);
        }

        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromHours(1), MaxResults: 256));
        return (client, [await NextRequestAsync(), await NextRequestAsync(), await NextRequestAsync()]);
    }

    /// <summary>Sends a read, which passes all commands, and expects it to be the client's next request.</summary>
    private async Task ExpectNothingSentAsync(IActorRef client)
    {
        client.Tell(new Read("marker"), ActorRefs.Nobody);
        var next = await NextRequestAsync();
        Assert.IsType<Read>(next.Request);
        next.Respond(new ReadResult(1, null));
    }
}
