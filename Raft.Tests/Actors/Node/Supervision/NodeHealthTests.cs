using Raft.Actors.Node.Output;
using Raft.Actors.Node.Supervision;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Tests.Actors.Node.Supervision;

public sealed class NodeHealthTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static readonly RaftSettings Settings = new()
    {
        Group = "kv",
        ServerId = new("n1"),
        RestartMinBackoff = Second,
        RestartMaxBackoff = 10 * Second,
    };

    private readonly NodeHealth _health = new();
    private readonly Random _random = new(1);

    [Fact]
    public void Restart_backoff_grows_with_each_short_lived_incarnation()
    {
        Assert.InRange(BackoffAfterUptime(Second), 0.8 * Second, Second);
        Assert.InRange(BackoffAfterUptime(Second), 1.6 * Second, 2 * Second);
        Assert.InRange(BackoffAfterUptime(10 * Second), 3.2 * Second, 4 * Second);
    }

    [Fact]
    public void Restart_backoff_resets_after_a_long_uptime()
    {
        BackoffAfterUptime(Second);
        BackoffAfterUptime(Second);

        Assert.InRange(BackoffAfterUptime(10.1 * Second), 0.8 * Second, Second);
    }

    [Fact]
    public void Restart_backoff_resets_after_a_deliberate_restart()
    {
        BackoffAfterUptime(Second);
        BackoffAfterUptime(Second);

        Assert.InRange(
            BackoffAfterUptime(Second, Failure("deliberate restart") with { IsIntentional = true }), 0.8 * Second, Second);
        Assert.InRange(BackoffAfterUptime(Second), 1.6 * Second, 2 * Second);
    }

    [Fact]
    public void Node_is_available_from_recovery_until_it_fails_or_stops()
    {
        Assert.False(_health.HasRecovered);
        Assert.Equal(new Unavailable("it is recovering from its journal"), _health.NotDone);

        _health.OnRecovered();
        Assert.True(_health.HasRecovered);

        _health.OnFailed(Failure("disk full"));
        Assert.False(_health.HasRecovered);
        Assert.Equal(new Unavailable("disk full"), _health.NotDone);

        _health.OnRecovered();
        _health.OnStopped();
        Assert.False(_health.HasRecovered);
    }

    [Fact]
    public void Pending_requests_get_the_nodes_reported_failure_until_it_restarts()
    {
        Assert.Equal(new ShuttingDown(RaftOutcome.Unknown), _health.UnknownOutcome(7));

        _health.OnFailed(Failure("disk full"));
        Assert.Equal(new StorageFailed("disk full at 7", RaftOutcome.Unknown), _health.UnknownOutcome(7));

        _health.OnStarted(Second);
        Assert.Equal(new ShuttingDown(RaftOutcome.Unknown), _health.UnknownOutcome(7));
    }

    [Fact]
    public void Entries_at_which_the_state_machine_threw_are_remembered_across_other_failures()
    {
        var entries = new FailedEntries(3, 5, 1);
        _health.OnFailed(Failure("it threw") with { Entries = entries });

        _health.OnStarted(Second);
        _health.OnFailed(Failure("disk full"));

        Assert.Same(entries, _health.PreviousFailure);
    }

    [Fact]
    public void Failure_reason_includes_the_inner_message_of_an_initialization_exception()
    {
        _health.OnException(new InvalidOperationException("no entry 3"));
        Assert.Equal("no entry 3", _health.Reason);

        _health.OnException(new ActorInitializationException(null, "not made", new InvalidOperationException("no such file")));
        Assert.Equal("not made: no such file", _health.Reason);
    }

    [Fact]
    public void Permanent_failure_reports_that_a_process_restart_is_required()
    {
        _health.OnRecovered();

        _health.MarkPermanentlyDown("no journal");

        Assert.True(_health.IsPermanentlyDown);
        Assert.False(_health.HasRecovered);
        Assert.Equal(new Unavailable("no journal") { OnlyRestartHelps = true }, _health.NotDone);
    }

    private static NodeFailed Failure(string reason) =>
        new(reason, index => new StorageFailed($"{reason} at {index}", RaftOutcome.Unknown));

    private TimeSpan BackoffAfterUptime(TimeSpan uptime, NodeFailed? failure = null)
    {
        _health.OnStarted(Second);
        if (failure is not null)
        {
            _health.OnFailed(failure);
        }

        return _health.NextRestartDelay(Second + uptime, Settings, _random);
    }
}
