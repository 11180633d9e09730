namespace Raft.Tests.Actors.Protocol;

/// <summary>Tests which messages a leader accepts as responses from a follower.</summary>
public sealed class FollowerLinkTests
{
    private static readonly ServerId Leader = new("n1");
    private static readonly ServerId Follower = new("n2");
    private static readonly GroupIdentity LocalGroup = new(7);

    private readonly FollowerLink _link = new("g", Leader, Follower, Term: 3, ActorRefs.Nobody)
    {
        Identity = new PeerIdentity(LocalGroup, default, default),
    };

    [Fact]
    public void Response_is_accepted_only_from_the_follower_to_the_leader()
    {
        Assert.True(_link.IsResponseFromFollower(Header(Follower, Leader, LocalGroup)));
        Assert.False(_link.IsResponseFromFollower(Header(new ServerId("n3"), Leader, LocalGroup)));
        Assert.False(_link.IsResponseFromFollower(Header(Follower, new ServerId("n3"), LocalGroup)));
    }

    /// <summary>A server whose data belongs to another group with the same name must not acknowledge entries.</summary>
    [Fact]
    public void Response_with_another_group_identity_is_ignored() =>
        Assert.False(_link.IsResponseFromFollower(Header(Follower, Leader, new GroupIdentity(8))));

    [Fact]
    public void Response_without_a_group_identity_is_accepted_from_a_follower_catching_up() =>
        Assert.True(_link.IsResponseFromFollower(Header(Follower, Leader, default)));

    private static PeerHeader Header(ServerId from, ServerId to, GroupIdentity group) =>
        new(ProtocolVersion.Current, "g", from, to, 3) { Identity = new PeerIdentity(group, default, default) };
}
