using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Replaying;

/// <summary>To a <see cref="ScratchActor"/>: run a step. The response is its result, or a <see cref="Status.Failure"/>.</summary>
internal sealed record ScratchStep(Func<ScratchReplica, object> Run) : INoSerializationVerificationNeeded;

/// <summary>Runs the steps of a replay on a <see cref="ScratchReplica"/>, whose components need an actor's services.</summary>
/// <param name="environment">The replica's environment.</param>
/// <param name="onStopped">Called once the state machine is disposed.</param>
internal sealed class ScratchActor(ReplicaEnvironment environment, Action onStopped) : UntypedActor, IWithTimers
{
    private ScratchReplica? _replica;

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Creates the props of the actor's parent, which forwards each <see cref="ScratchStep"/> to it.</summary>
    public static Props ParentProps(ReplicaEnvironment environment, Action onStopped)
    {
        var child = Props.Create(() => new ScratchActor(environment, onStopped)).On(DiskWorkers.Dispatcher);
        return Props.Create(() => new Parent(child));
    }

    protected override void OnReceive(object message)
    {
        // Anything else would start a live replica's background work, such as the typed layer's check of its data.
        if (message is ScratchStep step)
        {
            Sender.Tell(Run(step));
        }
    }

    protected override void PostStop()
    {
        try
        {
            _replica?.Dispose();
        }
        finally
        {
            onStopped();
        }
    }

    private object Run(ScratchStep step)
    {
        try
        {
            _replica ??= new ScratchReplica(environment, Context, Timers);
            var result = step.Run(_replica);
            _replica.State.Commit();
            return result;
        }
        catch (Exception failure)
        {
            // A step runs the application's code. Its caller ends the replay.
            return new Status.Failure(failure);
        }
    }

    /// <summary>Stands in for the node, and ignores the replica's reports to it.</summary>
    private sealed class Parent(Props child) : UntypedActor
    {
        private readonly IActorRef _child = Context.ActorOf(child, "state-machine");

        protected override void OnReceive(object message)
        {
            if (message is ScratchStep)
            {
                _child.Forward(message);
            }
        }

        protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Stop);
    }
}
