using Akka.Event;

namespace Raft.Locks.Client;

/// <summary>
/// Owns the state of a <see cref="CoordinationClient"/>. Calls, responses and timers reach its <see cref="LockRules"/> one at a
/// time, and no code of the application runs here.
/// </summary>
internal sealed class LockActor : UntypedActor
{
    private readonly LockRules _rules;
    private readonly CancellationTokenSource _terminated;

    public LockActor(
        ICoordinationGroup group, CoordinationSettings settings, LockEnvironment environment, CancellationTokenSource terminated)
    {
        var self = Self;
        _rules = new LockRules(group, settings, environment, happened => self.Tell(happened, ActorRefs.NoSender));
        _terminated = terminated;
    }

    protected override void OnReceive(object message)
    {
        if (message is LockEvent.CallbackFailed failed)
        {
            Context.GetLogger().Error(failed.Cause, "A callback for the loss of lock {Name} failed", failed.Name);
            return;
        }

        _rules.Handle((LockEvent)message);
    }

    // New rules would know nothing of the claims. The callers fail instead, and the locks end with their time to live.
    protected override void PostRestart(Exception reason) => Context.Stop(Self);

    protected override void PostStop() => _terminated.Cancel();
}
