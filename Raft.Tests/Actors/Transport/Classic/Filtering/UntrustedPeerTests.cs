using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Transport.Classic.Filtering;

/// <summary>
/// Tests malformed and unauthorized Raft messages, which pass the inbound filter because the group needs their serializer.
/// Uses real Akka.Remote.
/// </summary>
/// <remarks>
/// These tests do not run in parallel with others, because one of them measures the allocations of the whole process.
/// </remarks>
[Collection(Processes.ProcessGroup.Name)]
public sealed class UntrustedPeerTests() : InboundFilterTestBase(Sizes)
{
    private const string Sizes = "maximum-frame-size = 9MiB, send-buffer-size = 9MiB, receive-buffer-size = 9MiB";

    /// <summary>
    /// By default, Akka.Remote logs an exception for every message that fails to deserialize, whatever its recipient.
    /// </summary>
    [Fact]
    public async Task Flood_of_malformed_messages_is_logged_once_per_kind()
    {
        const int Each = 500;
        await StartAsync();
        string[] manifests = ["p.ae", "p.vr", "p.new\u001b[2J", "r.a", "r.new", "f.un"];
        foreach (var path in new[] { "/user/raft-g", "/user/raft-g/node", "/user/nobody" })
        {
            for (var number = 0; number < Each; number++)
            {
                foreach (var manifest in manifests)
                {
                    To(path).Tell(new Forgery(RaftMessageSerializer.FixedIdentifier, manifest, [0xFF, 0x1B, 1]));
                }
            }
        }

        await AssertServingAsync();

        // All unknown manifests count as one kind.
        Assert.Equal(5, LogLines.Count(static line => line.Contains("dropped a malformed message", StringComparison.Ordinal)));
        Assert.InRange(LogLines.Count, 5, 6);
        Assert.All(LogLines, static line => Assert.True(line.Length < 2000 && !line.Any(char.IsControl), line));
    }

    /// <summary>Sends well-formed peer messages with varying senders, recipients, terms, groups and versions.</summary>
    [Fact]
    public async Task Flood_of_forged_peer_headers_is_logged_once_per_kind()
    {
        await StartAsync();
        for (var number = 0; number < 2000; number++)
        {
            var header = new PeerHeader(ProtocolVersion.Current, "g", new ServerId($"x{number}"), new ServerId("n1"), number);
            foreach (var forged in new[]
            {
                header,
                header with { Group = $"g{number}" },
                header with { To = new ServerId($"y{number}") },
                header with { Version = (byte)(number | 2) },
                header with { From = new ServerId("n1") },
            })
            {
                To("/user/raft-g").Tell(new Heartbeat(forged, number));
                To("/user/raft-g").Tell(new VoteResponse(forged, Granted: true));
            }
        }

        await AssertServingAsync();
        Assert.InRange(LogLines.Count, 5, 10);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Unreadable_8_megabyte_requests_get_short_responses_and_are_logged_once()
    {
        await StartAsync();
        var writer = new WireWriter(8 * 1024 * 1024);
        writer.Byte(RequestFormat.Version);
        writer.Byte(1);
        writer.Text(new string('\u001b', 8_000_000));
        var forged = new Forgery(RaftMessageSerializer.FixedIdentifier, "q.a", writer.ToArray());
        var before = GC.GetTotalAllocatedBytes(precise: true);
        for (var number = 0; number < 20; number++)
        {
            var response = await To("/user/raft-g").Ask<InvalidRequest>(forged, Timeout);
            Assert.InRange(response.Reason.Length, 1, 1000);
        }

        // The frames alone total 160 MB, and Akka.NET copies them into several buffers on both sides.
        Assert.InRange(GC.GetTotalAllocatedBytes(precise: true) - before, 0, 3_000_000_000);
        await AssertServingAsync();
        var logLine = Assert.Single(LogLines, static line => line.Contains("rejected a request", StringComparison.Ordinal));
        Assert.InRange(logLine.Length, 1, 1500);
        Assert.DoesNotContain('\u001b', logLine);
        Assert.InRange(LogLines.Count, 1, 3);
    }

    /// <summary>
    /// The shutdown request must be rejected even if the attacker names one of the server's own actors as the sender.
    /// </summary>
    [Fact]
    public async Task Remote_shutdown_is_rejected_by_default()
    {
        await StartAsync();
        Assert.Contains(
            "raft.accept-remote-shutdown",
            (await To("/user/raft-g").Ask<InvalidRequest>(new Shutdown(), Timeout)).Reason,
            StringComparison.Ordinal);
        Assert.Contains(
            "own process",
            (await To("/user/raft-g/node").Ask<InvalidRequest>(new Shutdown(), Timeout)).Reason,
            StringComparison.Ordinal);
        var status = await To("/user/raft-g").Ask<RaftStatus>(new GetStatus(), Timeout);
        To("/user/raft-g").Tell(new Shutdown(), To("/user/raft-g/node"));
        To("/user/raft-g").Tell(
            new ForwardedRequest(
                new PeerHeader(ProtocolVersion.Current, "g", new ServerId("n2"), new ServerId("n1"), status.Term)
                {
                    Identity = new PeerIdentity(status.Identity, default, status.Journal),
                },
                new Shutdown()));
        await AssertServingAsync();
        Assert.Equal(status.Term, (await To("/user/raft-g").Ask<RaftStatus>(new GetStatus(), Timeout)).Term);
        Assert.Contains(
            LogLines,
            static line => line.Contains("rejected a shutdown request from akka.tcp://stranger@", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Remote_shutdown_is_accepted_when_enabled()
    {
        await StartAsync("accept-remote-shutdown = on");
        Assert.IsType<ShutdownComplete>(await To("/user/raft-g").Ask<object>(new Shutdown(), Timeout));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Transport_without_an_inbound_filter_logs_one_warning()
    {
        var startupLines = await StartAsync(more: """
            akka.remote.dot-netty.tcp.transport-class = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote"
            """);
        Assert.Contains(
            "Akka.Remote has no inbound filter", Assert.Single(FilterWarnings(startupLines)), StringComparison.Ordinal);
        await ServerSystem.Terminate();
        Assert.Empty(FilterWarnings(await StartAsync()));

        static IEnumerable<string> FilterWarnings(IEnumerable<string> lines) =>
            lines.Where(static line => line.Contains("inbound filter", StringComparison.Ordinal));
    }
}
