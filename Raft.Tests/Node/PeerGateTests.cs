using Raft.Actors.Elections;
using Raft.Actors.LogLines;
using Raft.Actors.Node;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Node;

public sealed class PeerGateTests
{
    private static readonly Configuration Members = new(
        [new Server(Server1, "akka.tcp://raft@n1:1"), new Server(Server2, "akka.tcp://raft@n2:1", Suffrage.Nonvoter)]);

    private static readonly PeerHeader Proper = new(ProtocolVersion.Current, "test", Server2, Server1, 5)
    {
        Identity = new PeerIdentity(new GroupIdentity(1), new JournalIdentity(22), default),
    };

    private readonly PeerGate _gate = new("test", Server1);
    private readonly RepeatedLines _lines = new();

    [Fact]
    public void A_members_message_passes()
    {
        Assert.Null(Refusal(Proper));
        Assert.Null(Refusal(Proper with { Term = 0 }));
    }

    [Fact]
    public void Without_a_configuration_any_server_of_the_group_is_heard() =>
        Assert.Null(
            _gate.Refusal(
                new Heartbeat(Proper with { From = new ServerId("n9") }, 1),
                Configuration.Empty,
                default,
                hasLiveLeader: false,
                default));

    [Fact]
    public void Another_version_is_refused()
    {
        Assert.Contains("version 99", Refusal(Proper with { Version = 99 }), StringComparison.Ordinal);
        Assert.NotNull(_gate.Refusal(new UnknownVersionMessage(Proper, "H"), Members, default, false, default));
    }

    [Fact]
    public void Another_group_is_refused() =>
        Assert.Contains("group 'other'", Refusal(Proper with { Group = "other" }), StringComparison.Ordinal);

    [Fact]
    public void A_message_for_another_server_is_refused() =>
        Assert.Contains("addressed to server n3", Refusal(Proper with { To = Server3 }), StringComparison.Ordinal);

    [Fact]
    public void A_second_server_with_its_own_id_is_refused() =>
        Assert.Contains("another server running with the same id", Refusal(Proper with { From = Server1 }), StringComparison.Ordinal);

    [Fact]
    public void A_negative_term_is_refused() =>
        Assert.Contains("-1", Refusal(Proper with { Term = -1 }), StringComparison.Ordinal);

    [Fact]
    public void A_term_that_cannot_be_is_refused()
    {
        var own = new LocalIdentity(default, HasEntries: true, Term: 7);
        var step = Proper with { Term = 7 + TermLimits.LargestStep };
        Assert.Contains(
            "exceeds the highest valid term",
            RefusalBy(own with { HasEntries = false }, new Heartbeat(Proper with { Term = long.MaxValue }, 1)),
            StringComparison.Ordinal);
        Assert.Contains(
            "too far ahead of this server's term 7",
            RefusalBy(own, new Heartbeat(step with { Term = step.Term + 1 }, 1)),
            StringComparison.Ordinal);
        Assert.Null(RefusalBy(own, new Heartbeat(step, 1)));

        // An empty server cannot know how far its group's term has advanced.
        Assert.Null(RefusalBy(own with { HasEntries = false }, new Heartbeat(Proper with { Term = TermLimits.Highest }, 1)));
    }

    /// <summary>
    /// Otherwise a group could never elect a leader while most of its servers have an outdated configuration (dissertation
    /// 4.1).
    /// </summary>
    [Fact]
    public void A_stranger_is_heard_by_a_server_without_a_leader_if_it_brings_a_log_along()
    {
        Assert.Null(RefusalOfStranger(new AppendEntries(Stranger, 1, 1, 1, [], 1), hasLiveLeader: false));
        Assert.Null(RefusalOfStranger(new RequestVote(Stranger, 9, 9, false), hasLiveLeader: false));
        Assert.Null(RefusalOfStranger(new RequestPreVote(Stranger, 9, 9), hasLiveLeader: false));
        foreach (var message in new IPeerMessage[]
        {
            new Heartbeat(Stranger, 1),
            new VoteResponse(Stranger, true),
            new PreVoteResponse(Stranger, 9, true),
            new ForwardedRequest(Stranger, new GetStatus()),
        })
        {
            Assert.Contains("n3 is not a member", RefusalOfStranger(message, hasLiveLeader: false), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_stranger_is_refused_where_a_leader_lives() =>
        Assert.All(
            new IPeerMessage[]
            {
                new AppendEntries(Stranger, 1, 1, 1, [], 1),
                new RequestVote(Stranger, 9, 9, true),
                new RequestPreVote(Stranger, 9, 9),
                new Heartbeat(Stranger, 1),
            },
            message => Assert.Contains(
                "n3 is not a member", RefusalOfStranger(message, hasLiveLeader: true), StringComparison.Ordinal));

    [Fact]
    public void A_leader_that_is_followed_is_heard_though_it_is_no_member_here() =>
        Assert.Null(_gate.Refusal(new Heartbeat(Stranger, 1), Members, Server3, hasLiveLeader: true, default));

    [Fact]
    public void Another_group_of_the_same_name_is_refused()
    {
        var own = new LocalIdentity(new GroupIdentity(1), HasEntries: true);
        var foreign = Proper with
        {
            Identity = new PeerIdentity(new GroupIdentity(2), new JournalIdentity(22), new JournalIdentity(11)),
        };
        foreach (var message in new IPeerMessage[]
        {
            new Heartbeat(foreign, 1),
            new AppendEntries(foreign, 1, 0, 0, [], 0),
            new RequestVote(foreign, 9, 9, false),
            new VoteResponse(foreign, true),
        })
        {
            Assert.Contains("another group of this name", RefusalBy(own, message), StringComparison.Ordinal);
        }
    }

    /// <summary>
    /// Group kinds are given by their wire values: 0 ordinary, 1 map, 2 fixed map. Release 0.1.0 also sends 0 for a map.
    /// </summary>
    [Theory]
    [InlineData(0, 1, true, false)]
    [InlineData(0, 1, false, false)]
    [InlineData(1, 2, true, false)]
    [InlineData(1, 0, false, false)]
    [InlineData(1, 0, true, true)]
    [InlineData(1, 1, false, true)]
    public void A_server_of_another_kind_is_refused(byte own, byte theirs, bool isOfGroup, bool passes)
    {
        var header = Proper with { Identity = Proper.Identity! with { Kind = (GroupKind)theirs } };
        var entries = new AppendEntries(header, 1, 0, 0, [], 0);
        var local = new LocalIdentity(isOfGroup ? Proper.Identity.Group : default, HasEntries: isOfGroup);

        var refusal = new PeerGate("test", Server1, (GroupKind)own).Refusal(entries, Members, default, false, local);

        Assert.Equal(passes ? null : PeerRefusalKind.Group, refusal?.Kind);
    }

    /// <summary>
    /// An empty server may respond, because the leader has to catch it up. It may not act as a leader or a candidate.
    /// </summary>
    [Fact]
    public void A_server_that_does_not_know_the_group_may_answer_and_not_ask()
    {
        var own = new LocalIdentity(new GroupIdentity(1), HasEntries: true);
        foreach (var header in new[]
        {
            Proper with { Identity = null },
            Proper with { Identity = new PeerIdentity(default, new JournalIdentity(22), default) },
        })
        {
            Assert.Null(RefusalBy(own, new AppendEntriesResponse(header, 1, true, 1, 0, 0)));
            Assert.Null(RefusalBy(own, new VoteResponse(header, true)));
            foreach (var message in new IPeerMessage[]
            {
                new Heartbeat(header, 1),
                new AppendEntries(header, 1, 0, 0, [], 0),
                new RequestVote(header, 9, 9, false),
                new RequestPreVote(header, 9, 9),
                new TimeoutNow(header),
            })
            {
                Assert.Contains("does not have this group's identity", RefusalBy(own, message), StringComparison.Ordinal);
            }
        }
    }

    /// <summary>Entries without a group identity would produce a journal that the next start rejects.</summary>
    [Fact]
    public void An_empty_server_takes_entries_only_from_a_leader_that_names_its_group()
    {
        var unnamed = Proper with { Identity = null };
        Assert.NotNull(RefusalBy(default, new AppendEntries(unnamed, 1, 0, 0, [], 0)));
        Assert.Null(RefusalBy(default, new AppendEntries(Proper, 1, 0, 0, [], 0)));
        Assert.Null(RefusalBy(default, new RequestFounding(unnamed, Members)));
    }

    [Fact]
    public void A_request_for_a_pledge_is_always_heard()
    {
        var own = new LocalIdentity(new GroupIdentity(1), HasEntries: true);
        Assert.Null(RefusalBy(own, new RequestPledge(Stranger, Members)));
    }

    [Fact]
    public void The_same_refusal_is_logged_once_in_a_while()
    {
        Assert.True(_lines.ShouldLog(Server2, "a", Milliseconds(0)));
        Assert.False(_lines.ShouldLog(Server2, "a", Milliseconds(29_999)));
        Assert.True(_lines.ShouldLog(Server2, "b", Milliseconds(1)));
        Assert.True(_lines.ShouldLog(Server3, "a", Milliseconds(1)));
        Assert.True(_lines.ShouldLog(Server2, "a", Milliseconds(30_000)));
    }

    [Fact]
    public void A_flood_of_made_up_senders_is_neither_logged_nor_remembered_one_by_one()
    {
        var logged = Enumerable.Range(0, 10_000)
            .Count(number => _lines.ShouldLog(new ServerId($"x{number}"), "stranger", Milliseconds(number)));
        Assert.InRange(logged, 1, 70);
        Assert.Equal(
            0,
            Enumerable.Range(0, 10_000)
                .Count(number => _lines.ShouldLog(new ServerId($"x{number}"), "stranger", Milliseconds(10_000))));
    }

    /// <summary>Reasons include values chosen by the sender, so every message could have a different one.</summary>
    [Fact]
    public void Refusals_are_logged_by_kind_whatever_the_messages_say()
    {
        var logged = 0;
        for (var number = 0; number < 100_000; number++)
        {
            var refusal = _gate.Refusal(
                new Heartbeat(Proper with { Term = -1 - number, From = new ServerId($"x{number}") }, number), Members, default,
                false, default);
            logged += _gate.ShouldLog(refusal!.Kind, new ServerId($"x{number}"), Members, Milliseconds(0)) ? 1 : 0;
            logged += _gate.ShouldLog(refusal.Kind, Server2, Members, Milliseconds(0)) ? 1 : 0;
        }

        Assert.Equal(2, logged);
    }

    /// <summary>A past flood must not permanently suppress the logging of a member's rejections.</summary>
    [Fact]
    public void After_a_flood_a_refusal_is_logged_again()
    {
        for (var number = 0; number < 10_000; number++)
        {
            _lines.ShouldLog(new ServerId($"x{number}"), "stranger", Milliseconds(0));
        }

        Assert.True(_lines.ShouldLog(Server2, "a", Milliseconds(60_000)));
        Assert.True(_lines.ShouldLog(Server3, "b", Milliseconds(60_000)), "more than one rejection must be logged");
    }

    private static PeerHeader Stranger => Proper with { From = Server3 };

    private string? RefusalBy(LocalIdentity own, IPeerMessage message) =>
        _gate.Refusal(message, Members, default, hasLiveLeader: false, own)?.Reason;

    private string? Refusal(PeerHeader header) =>
        _gate.Refusal(new Heartbeat(header, 1), Members, default, hasLiveLeader: false, default)?.Reason;

    private string? RefusalOfStranger(IPeerMessage message, bool hasLiveLeader) =>
        _gate.Refusal(message, Members, Server2, hasLiveLeader, default)?.Reason;
}
