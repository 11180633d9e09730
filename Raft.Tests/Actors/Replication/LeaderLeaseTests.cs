using Raft.Actors.Replication;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Replication;

public sealed class LeaderLeaseTests
{
    private readonly LeaderLease _lease = new(Server1, Milliseconds(1000));

    [Fact]
    public void Every_voter_counts_as_contacted_at_the_start_of_the_term() =>
        Assert.Equal(Milliseconds(1000), _lease.QuorumContact(Voters(3), Milliseconds(1500)));

    [Fact]
    public void Quorum_contact_counts_the_leader_and_its_most_recently_contacted_followers()
    {
        _lease.RecordContact(Server2, Milliseconds(1400));
        Assert.Equal(Milliseconds(1400), _lease.QuorumContact(Voters(3), Milliseconds(1500)));
        Assert.Equal(Milliseconds(1000), _lease.QuorumContact(Voters(5), Milliseconds(1500)));
        _lease.RecordContact(Server3, Milliseconds(1200));
        Assert.Equal(Milliseconds(1200), _lease.QuorumContact(Voters(5), Milliseconds(1500)));
        Assert.Equal(Milliseconds(1200), _lease.QuorumContact(Voters(4), Milliseconds(1500)));
    }

    [Fact]
    public void Late_response_does_not_move_last_contact_back()
    {
        _lease.RecordContact(Server2, Milliseconds(1400));
        _lease.RecordContact(Server2, Milliseconds(1100));
        Assert.Equal(Milliseconds(1400), _lease.LastContact(Server2));
        Assert.Null(_lease.LastContact(Server3));
    }

    [Fact]
    public void Response_to_a_message_sent_before_the_term_is_ignored()
    {
        _lease.RecordContact(Server2, Milliseconds(0));
        Assert.Equal(Milliseconds(1000), _lease.QuorumContact(Voters(3), Milliseconds(1500)));
        Assert.Null(_lease.LastContact(Server2));
        _lease.RecordContact(Server2, Milliseconds(1000));
        Assert.Equal(Milliseconds(1000), _lease.LastContact(Server2));
    }

    [Fact]
    public void Voter_that_acknowledged_entries_counts_as_contacted_at_the_start_of_the_term()
    {
        var within = Milliseconds(500);
        Assert.False(_lease.HasRecentContact(Server2, hasAcknowledged: false, Milliseconds(1001), within));
        Assert.True(_lease.HasRecentContact(Server2, hasAcknowledged: true, Milliseconds(1500), within));
        Assert.False(_lease.HasRecentContact(Server2, hasAcknowledged: true, Milliseconds(1501), within));
        _lease.RecordContact(Server2, Milliseconds(1400));
        Assert.True(_lease.HasRecentContact(Server2, hasAcknowledged: false, Milliseconds(1900), within));
        Assert.False(_lease.HasRecentContact(Server2, hasAcknowledged: true, Milliseconds(1901), within));
    }

    [Fact]
    public void Single_voter_always_has_quorum_contact() =>
        Assert.Equal(Milliseconds(9000), _lease.QuorumContact(Voters(1), Milliseconds(9000)));

    [Fact]
    public void Nonvoting_leader_does_not_count_toward_the_quorum()
    {
        _lease.RecordContact(Server2, Milliseconds(1400));
        Assert.Equal(Milliseconds(1000), _lease.QuorumContact([Server2, Server3], Milliseconds(1500)));
        _lease.RecordContact(Server3, Milliseconds(1300));
        Assert.Equal(Milliseconds(1300), _lease.QuorumContact([Server2, Server3], Milliseconds(1500)));
    }

    [Fact]
    public void Non_members_are_ignored_and_an_empty_voter_set_has_no_quorum()
    {
        _lease.RecordContact(new ServerId("n9"), Milliseconds(1400));
        Assert.Equal(Milliseconds(1000), _lease.QuorumContact(Voters(3), Milliseconds(1500)));
        Assert.Equal(TimeSpan.MinValue, _lease.QuorumContact([], Milliseconds(1500)));
    }
}
