using Raft.Actors.Transport.Classic.Filtering;
using static Raft.Fuzz.Inputs.AkkaFrame;
using static Raft.Tests.Actors.Transport.Classic.Filtering.ProtobufText;

namespace Raft.Tests.Actors.Transport.Classic.Filtering;

/// <summary>Tests that <c>raft.inbound-filter.application-messages</c> opens the application's actors, and no others.</summary>
public sealed class ApplicationTrafficTests
{
    private const string Address = "akka.tcp://raft@n1:4053";
    private static readonly byte[] Json = Payload(1, string.Empty, "{}"u8);

    [Theory]
    [InlineData("/user/orders#17", true)]
    [InlineData("/user/orders/raft-kv", true)]
    [InlineData("/system/sharding/orders/7/a%2Fb", true)]
    [InlineData("/temp/c", true)]
    [InlineData("/remote", true)]
    [InlineData("/", false)]
    [InlineData("/user", false)]
    [InlineData("/user/raft-kv", false)]
    [InlineData("/user/raft-kv/node#5", false)]
    [InlineData("/system/raft-heartbeats", false)]
    [InlineData("/temp/00000000000000a1~orders", false)]
    [InlineData("/user//raft-kv", false)]
    [InlineData("/user/./raft-kv", false)]
    [InlineData("/user/orders/../raft-kv", false)]
    [InlineData("/remote/../user/raft-kv", false)]
    public void Unlisted_type_is_admitted_only_for_an_actor_of_the_application(string path, bool isAdmitted)
    {
        Assert.Equal(isAdmitted, Admits(path, Json));
        Assert.Equal(isAdmitted, Admits("/", Selecting(Json, [.. path.Split('/').Skip(1).Select(static name => (2, name))])));
        Assert.NotNull(new FrameRules(new InboundFilterSettings()).Check(Frame(Envelope(Json, Address + path))));
    }

    [Fact]
    public void Selection_is_admitted_only_if_it_cannot_leave_the_applications_actor()
    {
        Assert.True(Admits("/", Selecting(Json, (2, "user"), (2, "orders"), (3, "*"))));
        Assert.True(Admits("/user/orders", Selecting(Json, (3, "*"))));
        Assert.False(Admits("/", Selecting(Json, (2, "user"), (3, "*"))));
        Assert.False(Admits("/user/orders", Selecting(Json, (1, string.Empty), (2, "raft-kv"))));
        Assert.False(Admits("/user/orders", Selecting(Selecting(Json, (1, string.Empty), (2, "raft-kv")), (2, "child"))));
    }

    [Theory]
    [InlineData("Watch", true)]
    [InlineData("Unwatch", true)]
    [InlineData("Terminate", false)]
    public void Server_may_be_watched_but_not_stopped(string message, bool isAdmitted) => Assert.Equal(
        isAdmitted,
        Admits("/user/raft-kv", Payload(AkkaSerializers.SystemMessages, $"Akka.Dispatch.SysMsg.{message}, Akka", []), 1));

    private static byte[] Selecting(byte[] payload, params (int Type, string Name)[] elements) => Payload(
        AkkaSerializers.Selection,
        string.Empty,
        [.. Field(1, payload), .. elements.SelectMany(static one => Field(2, [.. Varint(1, one.Type), .. Field(2, one.Name)]))]);

    private static bool Admits(string path, byte[] payload, ulong sequence = Unnumbered) =>
        new FrameRules(new InboundFilterSettings { ApplicationMessages = true })
            .Check(Frame(Envelope(payload, Address + path, sequence))) is null;
}
