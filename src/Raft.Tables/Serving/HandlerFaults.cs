using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>Logs and counts failed commands, and reports the faults that outlast a request to the health check.</summary>
internal sealed class HandlerFaults(ReplicaContext replica)
{
    /// <summary>The number of threads that one type of command may occupy before it is no longer run.</summary>
    public const int MaxHangingPerType = 8;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly LogRateLimiter _logLimiter = new();
    private readonly List<(string Command, string? Timer, HandlerWatch Watch)> _hanging = [];
    private string? _maintenanceFailure;
    private List<string> _hangingQueries = [];

    /// <summary>Returns why a handler must not run while earlier ones hang; null if it may.</summary>
    public string? FindObstacle(CommandRun run)
    {
        var ofType = 0;
        var hasHung = false;
        foreach (var handler in _hanging)
        {
            hasHung |= run.TimerName is not null && (handler.Timer, handler.Command) == (run.TimerName, run.Name);
            ofType += handler.Command == run.Name ? 1 : 0;
        }

        // One run that never returns must not end a timer, but its retries must not use up the threads of its whole type.
        if (hasHung && ofType > 1)
        {
            return "an earlier run of this timer still hangs";
        }

        return ofType >= MaxHangingPerType ? $"{MaxHangingPerType} earlier ones of this command still hang" : null;
    }

    public void OnFailed(FailedEvaluation failed)
    {
        var cause = failed.Exception;
        var timer = failed.Timer;
        replica.Metrics.RecordCommandFailure(failed.Name);
        var kind = (failed.Name, cause.GetType(), timer?.Record.IsParked);
        if (!_logLimiter.ShouldLog(kind, replica.Clock.HighResMonotonicClock, out var count))
        {
            return;
        }

        var server = replica.Settings.PersistenceId;
        var suppressed = LogRateLimiter.FormatSuppressed(count);
        if (timer is { Record.IsParked: true })
        {
            replica.Log.Error(
                "{Server} parked the timer '{Name}' ({Type}) until an operator retries or drops it: {Reason}{Suppressed}",
                server, timer.Name, failed.Name, $"{cause.GetType()}: {cause.Message}", suppressed);
            return;
        }

        replica.Log.Warning(
            cause, "{Server} failed to run {Command}, and rolled it back: {Reason}{Suppressed}",
            server, timer is null ? failed.Name : $"{failed.Name} for the timer '{timer.Name}'", cause.Message, suppressed);
    }

    public void OnAbandoned(CommandRun run, HandlerWatch watch)
    {
        _hanging.Add((run.Name, run.TimerName, watch));
        CheckHanging();
    }

    /// <summary>Forgets the abandoned handlers that have returned after all.</summary>
    public void CheckHanging()
    {
        _hanging.RemoveAll(static handler => !handler.Watch.IsHanging);
        if (_hanging.Count > 0)
        {
            replica.Timers.StartSingleTimer(TypedTick.CheckHandlers, TypedTick.CheckHandlers, CheckInterval);
        }

        Report();
    }

    public void SetMaintenanceFailure(string? reason)
    {
        if (reason != _maintenanceFailure)
        {
            _maintenanceFailure = reason;
            Report();
        }
    }

    /// <summary>Records the type of each query that was ended, but has not returned.</summary>
    public void SetHangingQueries(List<string> types)
    {
        _hangingQueries = types;
        Report();
    }

    private void Report() => replica.Metrics.HandlerProblem = Describe();

    private string? Describe()
    {
        if (_maintenanceFailure is not null)
        {
            return "the leader fails to store the initial state, run OnEpochStarted, build an index or migrate a table, and "
                + $"keeps trying; fix the code or the row: {_maintenanceFailure}";
        }

        List<string> types = [.. _hanging.Select(static handler => handler.Command), .. _hangingQueries];
        if (types.Count > 0)
        {
            var names = string.Join(", ", types.Distinct());
            return $"{types.Count} handlers of {names} have timed out, but still occupy a thread each; fix them, and "
                + "restart the server";
        }

        return null;
    }
}
