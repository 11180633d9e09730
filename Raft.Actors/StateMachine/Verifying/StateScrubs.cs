using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>Reads the whole on-disk state periodically, to find damage before a client does.</summary>
internal sealed class StateScrubs(ReplicaContext replica, StateCondition condition, AppliedState state, BackgroundReaders readers)
{
    private IActorRef? _scrubber;

    public void Schedule(bool isSoon)
    {
        if (replica.Settings.Integrity is { IsScrubbingEnabled: true } scrubbing)
        {
            var delay = isSoon ? scrubbing.FirstScrubDelay(replica.Random) : scrubbing.ScrubInterval;
            replica.Timers.StartSingleTimer(ReplicaTick.Scrub, ReplicaTick.Scrub, delay);
        }
    }

    public void Start()
    {
        if (condition.Fault is not null || condition.IsUnavailable)
        {
            Schedule(isSoon: true);
            return;
        }

        _scrubber = readers.Start(BeginScrub(), null, replica.Settings.Integrity.ScrubBytesPerSecond);
    }

    /// <summary>Returns the steps of a scrub. If it cannot begin, the first step fails like any other.</summary>
    public IEnumerable<long> BeginScrub()
    {
        try
        {
            return state.Disk!.Scrub();
        }
        catch (Exception exception)
        {
            return Enumerable.Repeat(exception, 1).Select<Exception, long>(static failure => throw failure);
        }
    }

    public void OnScrubEnded(IActorRef reader, Exception? failure)
    {
        if (reader.Equals(_scrubber))
        {
            _scrubber = null;
            readers.OnReadFailed("scrub", failure);
            readers.OnCheckEnded(BackgroundCheck.StateScrub, failure);
            Schedule(isSoon: failure is not (null or StateDamagedException));
        }
    }

    public void Stop()
    {
        if (_scrubber is { } scrubber)
        {
            replica.Actor.Stop(scrubber);
            _scrubber = null;
        }
    }
}
