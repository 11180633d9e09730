using Raft.Actors.Replication;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Replication;

public sealed class ProgressTests
{
    private readonly Progress _progress = new(nextIndex: 11, maxInFlight: 3);

    [Fact]
    public void Probe_state_allows_one_message_in_flight_and_keeps_the_next_index()
    {
        Assert.Equal(
            (ProgressState.Probe, 11, 0, true), (_progress.State, _progress.NextIndex, _progress.MatchIndex, _progress.CanSend));
        _progress.RecordSent(lastIndex: 15, Milliseconds(1));
        Assert.Equal((11, false, Milliseconds(1)), (_progress.NextIndex, _progress.CanSend, _progress.OldestSentAt));
    }

    [Fact]
    public void Successful_probe_enables_pipelining_up_to_the_in_flight_limit()
    {
        SendAndAcknowledge(upTo: 15);
        Assert.Equal((ProgressState.Replicate, 16, 15), (_progress.State, _progress.NextIndex, _progress.MatchIndex));
        _progress.RecordSent(20, default);
        _progress.RecordSent(25, default);
        Assert.True(_progress.CanSend);
        _progress.RecordSent(30, default);
        Assert.Equal((31, false), (_progress.NextIndex, _progress.CanSend));
    }

    [Fact]
    public void Response_acknowledges_all_earlier_messages()
    {
        SendAndAcknowledge(upTo: 15);
        _progress.RecordSent(20, Milliseconds(1));
        var second = _progress.RecordSent(25, Milliseconds(2));
        _progress.RecordSent(30, Milliseconds(3));
        Assert.True(_progress.OnSuccess(second, 25));
        Assert.Equal((25, 31, Milliseconds(3)), (_progress.MatchIndex, _progress.NextIndex, _progress.OldestSentAt));
    }

    [Fact]
    public void Late_and_duplicate_responses_leave_the_match_index_unchanged()
    {
        SendAndAcknowledge(upTo: 15);
        var first = _progress.RecordSent(20, default);
        var second = _progress.RecordSent(25, default);
        Assert.True(_progress.OnSuccess(second, 25));
        Assert.False(_progress.OnSuccess(second, 25));
        Assert.False(_progress.OnSuccess(first, 20));
        Assert.Equal((25, 26), (_progress.MatchIndex, _progress.NextIndex));
        Assert.Null(_progress.OldestSentAt);
    }

    [Fact]
    public void Response_that_acknowledges_more_than_was_sent_is_invalid()
    {
        Assert.Contains(
            "responds to message 1, but only 0 were sent", _progress.GetValidationError(1, 0), StringComparison.Ordinal);
        SendAndAcknowledge(upTo: 15);
        var second = _progress.RecordSent(20, default);
        Assert.Null(_progress.GetValidationError(1, 15));
        Assert.Null(_progress.GetValidationError(second, 20));

        // The response to an earlier message may acknowledge entries of a later one, because one response can cover several
        // messages.
        Assert.Null(_progress.GetValidationError(1, 20));
        Assert.Contains(
            "responds to message 3, but only 2 were sent", _progress.GetValidationError(3, 20), StringComparison.Ordinal);
        foreach (var tooMuch in new[] { 21, long.MaxValue, -1 })
        {
            Assert.Contains(
                "only entries up to 20 were sent", _progress.GetValidationError(second, tooMuch), StringComparison.Ordinal);
        }

        foreach (var unknown in new[] { 0, -1, long.MinValue, long.MaxValue })
        {
            Assert.NotNull(_progress.GetValidationError(unknown, 15));
        }
    }

    [Fact]
    public void Rejection_resumes_probing_at_the_conflict_index()
    {
        var sequence = _progress.RecordSent(15, default);
        Assert.Equal(
            Rejection.Conflict, _progress.OnRejected(sequence, LogOf(Times(15, 1)).View, conflictTerm: 0, conflictIndex: 4));
        Assert.Equal((ProgressState.Probe, 4, true), (_progress.State, _progress.NextIndex, _progress.CanSend));
        Assert.Equal(Rejection.Stale, _progress.OnRejected(sequence, LogOf(Times(15, 1)).View, 0, 2));
        Assert.Equal(4, _progress.NextIndex);
    }

    [Fact]
    public void Only_the_first_rejection_of_the_pipelined_messages_counts_and_later_ones_are_stale()
    {
        SendAndAcknowledge(upTo: 15);
        var first = _progress.RecordSent(20, default);
        var second = _progress.RecordSent(25, default);
        Assert.Equal(Rejection.Conflict, _progress.OnRejected(second, LogOf(Times(30, 1)).View, 0, 16));
        Assert.Equal((ProgressState.Probe, 16), (_progress.State, _progress.NextIndex));
        Assert.Equal(Rejection.Stale, _progress.OnRejected(first, LogOf(Times(30, 1)).View, 0, 3));
        var probe = _progress.RecordSent(30, default);
        Assert.True(_progress.OnSuccess(first, 20), "a late acknowledgement is still valid");
        Assert.Equal((ProgressState.Probe, 20, 21), (_progress.State, _progress.MatchIndex, _progress.NextIndex));
        Assert.True(_progress.OnSuccess(probe, 30));
        Assert.Equal((ProgressState.Replicate, 31), (_progress.State, _progress.NextIndex));
    }

    [Fact]
    public void Rejection_never_moves_the_next_index_below_the_match_index()
    {
        var ahead = _progress.RecordSent(15, default);
        _progress.OnSuccess(ahead, 15);
        var first = _progress.RecordSent(20, default);
        var second = _progress.RecordSent(25, default);
        _progress.OnSuccess(first, 20);
        Assert.Equal(Rejection.Conflict, _progress.OnRejected(second, LogOf(Times(30, 1)).View, 0, 3));
        Assert.Equal(21, _progress.NextIndex);
    }

    [Fact]
    public void Lost_entries_are_resent_from_the_match_index()
    {
        SendAndAcknowledge(upTo: 15);
        _progress.RecordSent(20, default);
        _progress.RecordSent(25, default);
        _progress.OnTimeout();
        Assert.Equal((ProgressState.Probe, 16, true), (_progress.State, _progress.NextIndex, _progress.CanSend));
        Assert.Null(_progress.OldestSentAt);
    }

    [Fact]
    public void Lost_probe_is_resent_at_the_same_index()
    {
        var progress = new Progress(nextIndex: 56, maxInFlight: 4);
        progress.RecordSent(56, default);
        progress.OnTimeout();

        Assert.Equal((ProgressState.Probe, 56, true), (progress.State, progress.NextIndex, progress.CanSend));
    }

    [Fact]
    public void Late_rejections_of_timed_out_probes_lower_the_next_index_only_once()
    {
        var (progress, log) = (new Progress(nextIndex: 21, maxInFlight: 4), LogOf(Times(30, 1)).View);
        var first = progress.RecordSent(30, default);
        progress.OnTimeout();
        var second = progress.RecordSent(30, default);
        progress.OnTimeout();

        Assert.Equal(Rejection.Conflict, progress.OnRejected(first, log, 0, 8));
        Assert.Equal(Rejection.Stale, progress.OnRejected(second, log, 0, 3));
        Assert.Equal(8, progress.NextIndex);
    }

    [Fact]
    public void Match_index_is_reset_when_the_follower_loses_acknowledged_entries()
    {
        SendAndAcknowledge(upTo: 15);
        var log = LogOf(Times(30, 1)).View;
        var before = _progress.RecordSent(20, default);
        Assert.Equal(Rejection.EntriesLost, _progress.OnRejected(before, log, 0, 1));
        Assert.Equal((ProgressState.Probe, 0, 1), (_progress.State, _progress.MatchIndex, _progress.NextIndex));
        Assert.False(_progress.OnSuccess(before, 20), "acknowledgements from before the data loss are invalid");
        SendAndAcknowledge(upTo: 20);
        Assert.Equal((20, 21), (_progress.MatchIndex, _progress.NextIndex));
    }

    [Fact]
    public void Rejection_of_a_reordered_message_is_a_conflict_and_not_data_loss()
    {
        SendAndAcknowledge(upTo: 15);
        var first = _progress.RecordSent(20, default);
        var second = _progress.RecordSent(25, default);
        _progress.OnSuccess(first, 20);
        Assert.Equal(Rejection.Conflict, _progress.OnRejected(second, LogOf(Times(30, 1)).View, 0, 16));
        Assert.Equal(21, _progress.NextIndex);
    }

    private void SendAndAcknowledge(long upTo) => _progress.OnSuccess(_progress.RecordSent(upTo, default), upTo);
}
