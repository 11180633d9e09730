using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Sessions;
using Raft.Tests.Actors.Protocol.Serialization;

namespace Raft.Tests.Actors.StateMachine.Sessions;

/// <summary>
/// Tests that a session's command is applied once and that retries return the original result (dissertation 6.3).
/// </summary>
public sealed class SessionTableTests
{
    private readonly SessionTableHarness _harness = new();

    [Fact]
    public void Retried_command_returns_the_original_result_and_is_not_applied_again()
    {
        var session = _harness.Register();
        var first = _harness.Send(session, 1);
        _harness.Term++;
        var retry = _harness.Send(session, 1);
        Assert.Equal(SessionTableHarness.Text(first), SessionTableHarness.Text(retry));
        Assert.Equal([(session, 1L)], _harness.Applied);
    }

    [Fact]
    public void Ordered_command_is_applied_only_after_its_predecessor()
    {
        var session = _harness.Register();
        Assert.IsType<CommandOutOfOrder>(_harness.SendOrdered(session, 2, previous: 1));
        _harness.SendOrdered(session, 1, previous: 0);
        _harness.Restore();
        _harness.SendOrdered(session, 2, previous: 1);
        Assert.Equal([(session, 1L), (session, 2L)], _harness.Applied);
    }

    /// <summary>The client gave up on command 2 while it still awaited the result of command 1.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Abandoned_command_is_not_applied_after_a_later_one(bool isRestored)
    {
        var session = _harness.Register();
        _harness.SendOrdered(session, 1, previous: 0);
        _harness.SendOrdered(session, 3, previous: 1);
        if (isRestored)
        {
            _harness.Restore();
        }

        Assert.IsType<CommandOutOfOrder>(_harness.SendOrdered(session, 2, previous: 1));
        Assert.IsType<Applied>(_harness.SendOrdered(session, 1, previous: 0));
        Assert.Equal([(session, 1L), (session, 3L)], _harness.Applied);
    }

    /// <summary>A lost group is recreated under the same name, while its clients keep using their old sessions.</summary>
    [Fact]
    public void Session_id_of_a_lost_group_is_not_reused_by_the_recreated_group()
    {
        var old = new SessionTableHarness();
        old.Noop();
        var lost = old.Register();
        _harness.Now += 1;
        _harness.Noop();
        Assert.NotEqual(lost, _harness.Register());
        Assert.Equal(new SessionExpired(lost), _harness.Send(lost, 1));
        Assert.Empty(_harness.Applied);
    }

    /// <summary>
    /// Prerelease builds assigned session IDs differently. If the session got a different ID now, a server that replays its
    /// log would skip all of the session's commands.
    /// </summary>
    [Fact]
    public void Session_registered_by_a_prerelease_build_is_rejected()
    {
        var entry = new LogEntry(127, 5, EntryKind.RegisterSession, Samples.FirstSessionLimits, default, _harness.Now);
        var refused = Assert.Throws<MalformedMessageException>(() => _harness.Table.Decide(entry));
        Assert.Contains("an earlier version", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Sequence_numbers_are_independent_per_session()
    {
        var (first, second) = (_harness.Register(), _harness.Register());
        _harness.Send(first, 1);
        _harness.Send(second, 1);
        Assert.Equal([(first, 1L), (second, 1L)], _harness.Applied);
    }

    [Fact]
    public void Out_of_order_commands_are_each_applied_once()
    {
        var session = _harness.Register();
        foreach (var sequence in new[] { 3, 1, 3, 2, 1, 2 })
        {
            _harness.Send(session, sequence);
        }

        Assert.Equal([(session, 3L), (session, 1L), (session, 2L)], _harness.Applied);
    }

    [Fact]
    public void Duplicate_in_the_same_batch_gets_the_original_result()
    {
        var session = _harness.Register();
        var first = _harness.Commit(EntryKind.Command, new CommandSession(session, 1, 1));
        var copy = _harness.Commit(EntryKind.Command, new CommandSession(session, 1, 1));
        _harness.Flush();
        Assert.Equal(_harness.Responses[(int)first - 1].Split(": ")[1], _harness.Responses[(int)copy - 1].Split(": ")[1]);
        Assert.Single(_harness.Applied);
    }

    [Fact]
    public void Command_whose_result_was_erased_is_not_applied_again()
    {
        var session = _harness.Register();
        _harness.Commit(EntryKind.Command, new CommandSession(session, 1, 1));
        _harness.Commit(EntryKind.Command, new CommandSession(session, 2, 1));

        _harness.Commit(EntryKind.EraseResults, null);

        Assert.Equal(8, _harness.Table.RetainedBytes);
        _harness.Restore();
        Assert.Equal(new ResultNotRetained(session, 1, RaftOutcome.Done), _harness.Send(session, 1));
        Assert.IsType<Applied>(_harness.Send(session, 2));
        Assert.Equal(2, _harness.Applied.Count);
    }

    [Fact]
    public void Command_below_the_lowest_pending_sequence_returns_ResultNotRetained()
    {
        var session = _harness.Register();
        _harness.Send(session, 1);
        _harness.Send(session, 3, lowest: 3);
        Assert.Equal(new ResultNotRetained(session, 1, RaftOutcome.Unknown), _harness.Send(session, 1));
        Assert.Equal(new ResultNotRetained(session, 2, RaftOutcome.Unknown), _harness.Send(session, 2));
        Assert.Equal([(session, 1L), (session, 3L)], _harness.Applied);
        Assert.Equal(8, _harness.Table.RetainedBytes);
    }

    [Fact]
    public void Idle_session_expires_and_returns_SessionExpired()
    {
        var session = _harness.Register();
        _harness.Send(session, 1);
        _harness.Now += 999;
        _harness.Noop();
        Assert.Equal(1, _harness.Table.Count);
        _harness.Now++;
        Assert.Equal(new SessionExpired(session), _harness.Send(session, 1));
        Assert.Equal(new SessionExpired(session), _harness.KeepAlive(session));
        Assert.Single(_harness.Applied);
        Assert.Equal((0, 0L), (_harness.Table.Count, _harness.Table.RetainedBytes));
    }

    [Fact]
    public void Every_use_of_a_session_keeps_it_alive()
    {
        var session = _harness.Register();
        for (var sequence = 1; sequence <= 3; sequence++)
        {
            _harness.Now += 900;
            Assert.IsType<Applied>(_harness.Send(session, sequence));
            _harness.Now += 900;
            Assert.IsType<SessionKeptAlive>(_harness.KeepAlive(session, sequence + 1));
            _harness.Now += 900;
            Assert.IsType<ResultNotRetained>(_harness.Send(session, sequence));
        }
    }

    [Fact]
    public void Clock_skew_between_leaders_expires_no_session()
    {
        var session = _harness.Register();
        foreach (var jump in new[] { 100_000, -500_000, 900_000 })
        {
            _harness.Term++;
            _harness.Now += jump;
            Assert.IsType<Applied>(_harness.Send(session, _harness.Term));
        }
    }

    [Fact]
    public void Elapsed_time_is_not_counted_twice_when_the_clock_goes_back()
    {
        var session = _harness.Register();
        for (var round = 0; round < 10; round++)
        {
            _harness.Now += 900;
            _harness.Noop();
            _harness.Now -= 900;
            _harness.Noop();
        }

        Assert.IsType<SessionKeptAlive>(_harness.KeepAlive(session));
    }

    [Fact]
    public void Closed_session_rejects_commands_and_releases_its_results()
    {
        var session = _harness.Register();
        _harness.Send(session, 1);
        Assert.Equal(new SessionClosed(session), _harness.Close(session));
        Assert.Equal(new SessionClosed(session), _harness.Close(session));
        Assert.Equal(new SessionExpired(session), _harness.Send(session, 1));
        Assert.Equal(0, _harness.Table.RetainedBytes);
    }

    [Fact]
    public void Registration_fails_at_the_session_limit()
    {
        var first = _harness.Register();
        _harness.Register();
        _harness.Register();
        Assert.IsType<SessionLimitReached>(_harness.TryRegister());
        _harness.Close(first);
        Assert.IsType<SessionRegistered>(_harness.TryRegister());
    }

    [Fact]
    public void Number_of_retained_results_is_limited_per_session()
    {
        var session = _harness.Register();
        for (var sequence = 1; sequence <= 4; sequence++)
        {
            Assert.IsType<Applied>(_harness.Send(session, sequence));
        }

        Assert.IsType<SessionLimitReached>(_harness.Send(session, 5));
        Assert.IsType<Applied>(_harness.Send(session, 4));
        Assert.IsType<Applied>(_harness.Send(session, 5, lowest: 2));
        Assert.Equal(5, _harness.Applied.Count);
    }

    [Fact]
    public void Total_size_of_retained_results_is_limited_across_sessions()
    {
        var (one, other) = (_harness.Register(), _harness.Register());
        _harness.Send(one, 1, resultBytes: 100);
        _harness.Send(one, 2, resultBytes: 100);
        _harness.Send(other, 1, resultBytes: 50);
        Assert.IsType<SessionLimitReached>(_harness.Send(other, 2));
        Assert.IsType<SessionLimitReached>(_harness.Send(one, 3));
        Assert.IsType<Applied>(_harness.Send(one, 3, lowest: 2));
        Assert.IsType<Applied>(_harness.Send(other, 2));
        Assert.InRange(_harness.Table.RetainedBytes, 1, 250);
    }

    [Fact]
    public void Oversized_result_is_returned_once_and_not_retained()
    {
        var session = _harness.Register();
        Assert.IsType<Applied>(_harness.Send(session, 1, resultBytes: 101));
        Assert.Equal(new ResultNotRetained(session, 1, RaftOutcome.Done), _harness.Send(session, 1));
        Assert.Equal((1, 0L), (_harness.Applied.Count, _harness.Table.RetainedBytes));
    }

    [Fact]
    public void Retained_result_is_unaffected_by_mutation_of_the_original()
    {
        var session = _harness.Register();
        var fresh = (byte[])((Applied)_harness.Send(session, 1)).Result!;
        fresh[0] = 77;
        Assert.Equal(1, ((EncodedPayload)((Applied)_harness.Send(session, 1)).Result!).Bytes.Span[0]);
    }

    [Fact]
    public void Restored_table_keeps_its_results_and_session_expiry()
    {
        var (one, other) = (_harness.Register(), _harness.Register());
        var first = _harness.Send(one, 1);
        _harness.Send(other, 2, lowest: 2, resultBytes: 101);
        _harness.Now += 600;
        _harness.Send(other, 3, lowest: 2);
        _harness.Restore();
        Assert.Equal(SessionTableHarness.Text(first), SessionTableHarness.Text(_harness.Send(one, 1)));
        Assert.Equal(new ResultNotRetained(other, 2, RaftOutcome.Done), _harness.Send(other, 2));
        Assert.Equal(new ResultNotRetained(other, 1, RaftOutcome.Unknown), _harness.Send(other, 1));
        Assert.Equal(3, _harness.Applied.Count);
        _harness.Now += 1000;
        Assert.Equal(new SessionExpired(other), _harness.Send(other, 3));
    }

    [Fact]
    public void Truncated_session_table_is_rejected()
    {
        var session = _harness.Register();
        _harness.Send(session, 1);
        var bytes = _harness.Serialize();
        for (var length = 0; length < bytes.Length; length++)
        {
            Assert.Throws<MalformedMessageException>(() =>
            {
                var reader = new WireReader(bytes.AsMemory(0, length));
                SessionTable.Read(ref reader, SessionTableHarness.Codec);
            });
        }
    }

    [Theory]
    [InlineData(0, 1, 1)]
    [InlineData(1, 0, 0)]
    [InlineData(1, 5, 6)]
    [InlineData(1, 5, 0)]
    [InlineData(-1, 1, 1)]
    public void Invalid_session_id_or_sequence_numbers_fail_validation(long session, long sequence, long lowest) =>
        Assert.NotNull(new CommandSession(session, sequence, lowest).ValidationError);
}
