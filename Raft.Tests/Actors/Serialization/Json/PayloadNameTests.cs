namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>
/// Tests that a message's <c>ToString</c> does not reveal the contents of a command, query or result, because Akka.NET logs
/// that text for dead letters.
/// </summary>
public sealed class PayloadNameTests
{
    private static readonly PeerHeader Header = new(ProtocolVersion.Current, "kv", new ServerId("n1"), new ServerId("n2"), 1);

    public static TheoryData<object> Messages =>
    [
        new Apply(new Secret("1234")),
        new Apply("1234"),
        new Read(new Secret("1234")),
        new Read("1234", ReadConsistency.Stale),
        new Applied(5, 1, new Secret("1234")),
        new ReadResult(5, "1234"),
        new ForwardedRequest(Header, new Apply(new Secret("1234"))),
        new Raft.Messages.ClientRequest(new Apply(new Secret("1234"))),
    ];

    [Theory]
    [MemberData(nameof(Messages))]
    public void Message_ToString_omits_the_payload_contents(object message) =>
        Assert.DoesNotContain("1234", $"{message}", StringComparison.Ordinal);

    [Fact]
    public void Message_ToString_shows_the_payload_type_or_size()
    {
        Assert.Contains(nameof(Secret), $"{new Apply(new Secret("1234"))}", StringComparison.Ordinal);
        Assert.Contains("3 bytes", $"{new Apply(new byte[3])}", StringComparison.Ordinal);
    }

    public sealed record Secret(string Pin);
}
