using Raft.Actors.Replication;

namespace Raft.Tests.Replication;

/// <summary>Tests which messages a leader accepts as responses from a follower.</summary>
public sealed class FollowerLinkTests
{
    private static readonly ServerId Leader = new("n1");
    private static readonly ServerId Follower = new("n2");
    private static readonly GroupIdentity Own = new(7);

    private readonly FollowerLink _link = new("g", Leader, Follower, Term: 3, ActorRefs.Nobody)
    {
        Identity = new PeerIdentity(Own, default, default),
    };

    [Fact]
    public void An_answer_comes_from_the_follower_to_the_leader()
    {
        Assert.True(_link.IsAnswer(Header(Follower, Leader, Own)));
        Assert.False(_link.IsAnswer(Header(new ServerId("n3"), Leader, Own)));
        Assert.False(_link.IsAnswer(Header(Follower, new ServerId("n3"), Own)));
    }

    /// <summary>A server whose data belongs to another group with the same name must not acknowledge entries.</summary>
    [Fact]
    public void An_answer_of_another_group_counts_for_nothing() =>
        Assert.False(_link.IsAnswer(Header(Follower, Leader, new GroupIdentity(8))));

    /// <summary>
    /// Version 0.1.0 let a partition map server join an ordinary group. Its snapshots contain none of the commands that it
    /// acknowledges.
    /// </summary>
    [Fact]
    public void An_answer_of_a_map_counts_for_nothing_in_an_ordinary_group()
    {
        var ordinary = Header(Follower, Leader, Own);
        var ofMap = ordinary with { Identity = ordinary.Identity! with { Kind = GroupKind.Map } };
        var mapsLink = _link with { Identity = _link.Identity! with { Kind = GroupKind.Map } };

        Assert.False(_link.IsAnswer(ofMap));
        Assert.True(mapsLink.IsAnswer(ofMap));
        Assert.True(mapsLink.IsAnswer(ordinary));
    }

    [Fact]
    public void A_follower_that_is_being_filled_up_need_not_know_its_group() =>
        Assert.True(_link.IsAnswer(Header(Follower, Leader, default)));

    private static PeerHeader Header(ServerId from, ServerId to, GroupIdentity group) =>
        new(ProtocolVersion.Current, "g", from, to, 3) { Identity = new PeerIdentity(group, default, default) };
}
