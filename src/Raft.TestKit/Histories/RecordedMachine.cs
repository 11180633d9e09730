namespace Raft.TestKit.Histories;

/// <summary>
/// Wraps the state machine under test on one server, and records each applied command in the <see cref="AppliedLog"/>.
/// </summary>
internal sealed class RecordedMachine(string server, IStateMachine machine, AppliedLog log)
    : IStateMachine, IVersionedStateMachine, ITypedSource, IConfigurationObserver, IRestoreObserver
{
    /// <summary>The wrapped state machine.</summary>
    public IStateMachine Machine => machine;

    public int SupportedVersion => (machine as IVersionedStateMachine)?.SupportedVersion ?? 0;

    public object? Apply(in Command command)
    {
        object? result = null;
        ApplyBatch(new ReadOnlySpan<Command>(in command), new Span<object?>(ref result));
        return result;
    }

    public void ApplyBatch(ReadOnlySpan<Command> commands, Span<object?> results) =>
        log.Apply(server, machine, commands, results);

    public ITimerQueue? Timers => ITimerQueue.Of(machine);

    public string? GetRejection(object command) => (machine as ITypedSource)?.GetRejection(command);

    public object? Query(object query) => machine.Query(query);

    public IStateMachineSnapshot TakeSnapshot() => machine.TakeSnapshot();

    public IStateMachineRestore BeginRestore() => machine.BeginRestore();

    public void OnConfiguration(long index, Configuration configuration)
    {
        if (machine is IConfigurationObserver observer)
        {
            log.ApplyConfiguration(server, observer, index, configuration);
        }
    }

    public void OnEpochStarted(Epoch epoch)
    {
        if (epoch.Cause == EpochCause.Bootstrap)
        {
            log.FirstEpoch = epoch;
        }

        (machine as IRestoreObserver)?.OnEpochStarted(epoch);
    }

    public void OnRestored(long index)
    {
        log.Restores += index == log.FirstEpoch?.Revision ? 0 : 1;
        (machine as IRestoreObserver)?.OnRestored(index);
    }
}
