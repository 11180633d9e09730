using Raft.Actors.Common.Logging;
using Raft.Actors.Node;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node;

public sealed class PeerFilterTests
{
    private static readonly Configuration Members = new(
        [new Server(Server1, "akka.tcp://raft@n1:1"), new Server(Server2, "akka.tcp://raft@n2:1", Suffrage.Nonvoter)]);

    private static readonly PeerHeader ValidHeader = new(ProtocolVersion.Current, "test", Server2, Server1, 5)
    {
        Identity = new PeerIdentity(new GroupIdentity(1), new JournalIdentity(22), default),
    };

    private readonly PeerFilter _filter = new("test", Server1);
    private readonly LogRateLimiter _deduplicator = new();

    [Fact]
    public void Message_from_a_member_is_accepted()
    {
        Assert.Null(RejectionReason(ValidHeader));
        Assert.Null(RejectionReason(ValidHeader with { Term = 0 }));
    }

    [Fact]
    public void Server_without_a_configuration_accepts_any_sender_in_its_group() =>
        Assert.Null(
            _filter.GetRejection(
                new Heartbeat(ValidHeader with { From = new ServerId("n9") }, 1),
                Configuration.Empty,
                default,
                hasLiveLeader: false,
                default));

    [Fact]
    public void Unsupported_protocol_version_is_rejected()
    {
        Assert.Contains("version 99", RejectionReason(ValidHeader with { Version = 99 }), StringComparison.Ordinal);
        Assert.NotNull(_filter.GetRejection(new UnknownVersionMessage(ValidHeader, "H"), Members, default, false, default));
    }

    [Fact]
    public void Message_from_another_group_is_rejected() =>
        Assert.Contains("group 'other'", RejectionReason(ValidHeader with { Group = "other" }), StringComparison.Ordinal);

    [Fact]
    public void Message_addressed_to_another_server_is_rejected() =>
        Assert.Contains("addressed to server n3", RejectionReason(ValidHeader with { To = Server3 }), StringComparison.Ordinal);

    [Fact]
    public void Sender_with_the_receivers_own_id_is_rejected() =>
        Assert.Contains(
            "another server running with the same id", RejectionReason(ValidHeader with { From = Server1 }),
            StringComparison.Ordinal);

    [Fact]
    public void Negative_term_is_rejected() =>
        Assert.Contains("-1", RejectionReason(ValidHeader with { Term = -1 }), StringComparison.Ordinal);

    [Fact]
    public void Implausibly_high_term_is_rejected()
    {
        var local = new LocalIdentity(default, HasEntries: true, Term: 7);
        var highestAccepted = ValidHeader with { Term = 7 + TermLimits.MaxIncrease };
        Assert.Contains(
            "exceeds the highest valid term",
            RejectionReasonFor(local with { HasEntries = false }, new Heartbeat(ValidHeader with { Term = long.MaxValue }, 1)),
            StringComparison.Ordinal);
        Assert.Contains(
            "too far ahead of this server's term 7",
            RejectionReasonFor(local, new Heartbeat(highestAccepted with { Term = highestAccepted.Term + 1 }, 1)),
            StringComparison.Ordinal);
        Assert.Null(RejectionReasonFor(local, new Heartbeat(highestAccepted, 1)));

        // An empty server cannot know how far its group's term has advanced.
        Assert.Null(
            RejectionReasonFor(
                local with { HasEntries = false }, new Heartbeat(ValidHeader with { Term = TermLimits.MaxTerm }, 1)));
    }

    /// <summary>
    /// If it rejected these too, a group could never elect a leader while most of its servers have an outdated configuration
    /// (dissertation 4.1).
    /// </summary>
    [Fact]
    public void Leaderless_server_accepts_only_AppendEntries_and_vote_requests_from_a_nonmember()
    {
        Assert.Null(NonMemberRejectionReason(new AppendEntries(NonMemberHeader, 1, 1, 1, [], 1), hasLiveLeader: false));
        Assert.Null(NonMemberRejectionReason(new RequestVote(NonMemberHeader, 9, 9, false), hasLiveLeader: false));
        Assert.Null(NonMemberRejectionReason(new RequestPreVote(NonMemberHeader, 9, 9), hasLiveLeader: false));
        foreach (var message in new IPeerMessage[]
        {
            new Heartbeat(NonMemberHeader, 1),
            new VoteResponse(NonMemberHeader, true),
            new PreVoteResponse(NonMemberHeader, 9, true),
            new ForwardedRequest(NonMemberHeader, new GetStatus()),
        })
        {
            Assert.Contains(
                "n3 is not a member", NonMemberRejectionReason(message, hasLiveLeader: false), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Nonmember_is_rejected_while_the_leader_is_live() =>
        Assert.All(
            new IPeerMessage[]
            {
                new AppendEntries(NonMemberHeader, 1, 1, 1, [], 1),
                new RequestVote(NonMemberHeader, 9, 9, true),
                new RequestPreVote(NonMemberHeader, 9, 9),
                new Heartbeat(NonMemberHeader, 1),
            },
            message => Assert.Contains(
                "n3 is not a member", NonMemberRejectionReason(message, hasLiveLeader: true), StringComparison.Ordinal));

    [Fact]
    public void Current_leader_is_accepted_although_it_is_not_in_the_local_configuration() =>
        Assert.Null(_filter.GetRejection(new Heartbeat(NonMemberHeader, 1), Members, Server3, hasLiveLeader: true, default));

    [Fact]
    public void Group_with_the_same_name_but_another_identity_is_rejected()
    {
        var local = new LocalIdentity(new GroupIdentity(1), HasEntries: true);
        var foreign = ValidHeader with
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
            Assert.Contains("another group of this name", RejectionReasonFor(local, message), StringComparison.Ordinal);
        }
    }

    /// <summary>
    /// An empty server may respond, because the leader has to catch it up. It may not act as a leader or a candidate.
    /// </summary>
    [Fact]
    public void Sender_without_the_group_identity_may_send_responses_but_not_requests()
    {
        var local = new LocalIdentity(new GroupIdentity(1), HasEntries: true);
        foreach (var header in new[]
        {
            ValidHeader with { Identity = PeerIdentity.None },
            ValidHeader with { Identity = new PeerIdentity(default, new JournalIdentity(22), default) },
        })
        {
            Assert.Null(RejectionReasonFor(local, new AppendEntriesResponse(header, 1, true, 1, 0, 0)));
            Assert.Null(RejectionReasonFor(local, new VoteResponse(header, true)));
            foreach (var message in new IPeerMessage[]
            {
                new Heartbeat(header, 1),
                new AppendEntries(header, 1, 0, 0, [], 0),
                new RequestVote(header, 9, 9, false),
                new RequestPreVote(header, 9, 9),
                new TimeoutNow(header),
            })
            {
                Assert.Contains(
                    "does not have this group's identity", RejectionReasonFor(local, message), StringComparison.Ordinal);
            }
        }
    }

    /// <summary>Entries without a group identity would produce a journal that the server rejects at its next start.</summary>
    [Fact]
    public void Empty_server_accepts_entries_only_from_a_leader_with_a_group_identity()
    {
        var withoutIdentity = ValidHeader with { Identity = PeerIdentity.None };
        Assert.NotNull(RejectionReasonFor(default, new AppendEntries(withoutIdentity, 1, 0, 0, [], 0)));
        Assert.Null(RejectionReasonFor(default, new AppendEntries(ValidHeader, 1, 0, 0, [], 0)));
        Assert.Null(RejectionReasonFor(default, new RequestBootstrap(withoutIdentity, Members)));
    }

    [Fact]
    public void Bootstrap_vote_request_is_accepted_even_from_a_nonmember()
    {
        var local = new LocalIdentity(new GroupIdentity(1), HasEntries: true);
        Assert.Null(RejectionReasonFor(local, new RequestBootstrapVote(NonMemberHeader, Members)));
    }

    [Fact]
    public void Repeated_rejection_is_logged_once_per_interval()
    {
        Assert.True(_deduplicator.ShouldLog((Server2, "a"), Milliseconds(0), out _));
        Assert.False(_deduplicator.ShouldLog((Server2, "a"), Milliseconds(29_999), out _));
        Assert.True(_deduplicator.ShouldLog((Server2, "b"), Milliseconds(1), out _));
        Assert.True(_deduplicator.ShouldLog((Server3, "a"), Milliseconds(1), out _));
        Assert.True(_deduplicator.ShouldLog((Server2, "a"), Milliseconds(30_000), out _));
    }

    [Fact]
    public void Flood_of_forged_sender_ids_produces_a_bounded_number_of_log_messages()
    {
        var logged = Enumerable.Range(0, 10_000)
            .Count(number => _deduplicator.ShouldLog((new ServerId($"x{number}"), "stranger"), Milliseconds(number), out _));
        Assert.InRange(logged, 1, 70);
        Assert.Equal(
            0,
            Enumerable.Range(0, 10_000)
                .Count(number => _deduplicator.ShouldLog((new ServerId($"x{number}"), "stranger"), Milliseconds(10_000), out _)));
    }

    /// <summary>
    /// A rejection reason includes values chosen by the sender, so every message could produce a different reason.
    /// </summary>
    [Fact]
    public void Rejections_are_deduplicated_by_kind_regardless_of_message_content()
    {
        var logged = 0;
        for (var number = 0; number < 100_000; number++)
        {
            var refusal = _filter.GetRejection(
                new Heartbeat(ValidHeader with { Term = -1 - number, From = new ServerId($"x{number}") }, number),
                Members, default, false, default);
            logged += _filter.ShouldLog(refusal!.Kind, new ServerId($"x{number}"), Members, Milliseconds(0)) ? 1 : 0;
            logged += _filter.ShouldLog(refusal.Kind, Server2, Members, Milliseconds(0)) ? 1 : 0;
        }

        Assert.Equal(2, logged);
    }

    /// <summary>A past flood must not permanently suppress the logging of a member's rejections.</summary>
    [Fact]
    public void Rejections_are_logged_again_after_a_flood()
    {
        for (var number = 0; number < 10_000; number++)
        {
            _deduplicator.ShouldLog((new ServerId($"x{number}"), "stranger"), Milliseconds(0), out _);
        }

        Assert.True(_deduplicator.ShouldLog((Server2, "a"), Milliseconds(60_000), out _));
        Assert.True(
            _deduplicator.ShouldLog((Server3, "b"), Milliseconds(60_000), out _), "more than one rejection must be logged");
    }

    private static PeerHeader NonMemberHeader => ValidHeader with { From = Server3 };

    private string? RejectionReasonFor(LocalIdentity local, IPeerMessage message) =>
        _filter.GetRejection(message, Members, default, hasLiveLeader: false, local)?.Reason;

    private string? RejectionReason(PeerHeader header) =>
        _filter.GetRejection(new Heartbeat(header, 1), Members, default, hasLiveLeader: false, default)?.Reason;

    private string? NonMemberRejectionReason(IPeerMessage message, bool hasLiveLeader) =>
        _filter.GetRejection(message, Members, Server2, hasLiveLeader, default)?.Reason;
}
