using System.Globalization;
using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.Node.Consensus.State;

namespace Raft.Actors.Node.Output;

/// <summary>
/// The only way in which the node's components act on the outside: messages, child actors, timers and logging. The node
/// implements it with its actor context; tests record the calls instead.
/// </summary>
internal abstract class NodeOutput(NodeState state)
{
    private readonly LogRateLimiter _logLimiter = new();

    /// <summary>The node's actor reference.</summary>
    public abstract IActorRef Self { get; }

    /// <summary>The sender of the current message. The follow-up steps in <c>Settle</c> must not use it.</summary>
    public abstract IActorRef Sender { get; }

    /// <summary>The node's supervisor.</summary>
    public abstract IActorRef Supervisor { get; }

    /// <summary>The state machine's actor, which the node sets when it starts.</summary>
    public IActorRef StateMachine { get; set; } = ActorRefs.Nobody;

    /// <summary>The process's remoting, which reports lost connections to the replicators.</summary>
    public abstract IRemoting Remoting { get; }

    /// <summary>The node's logger.</summary>
    public abstract ILoggingAdapter Logger { get; }

    /// <summary>The node's timers, keyed by <see cref="NodeTick"/>.</summary>
    public abstract ITimerScheduler Timers { get; }

    /// <summary>Returns the actor reference through which another server's node is reached.</summary>
    public abstract IActorRef Resolve(Server server);

    /// <summary>Generates 64 unguessable random bits.</summary>
    public abstract ulong NewToken();

    /// <summary>Generates an unguessable token in a form that can be part of an actor name.</summary>
    public string NewSecret() => NewToken().ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Starts a child of the node.</summary>
    public abstract IActorRef Spawn(Props props, string name);

    /// <summary>Stops the node or one of its children.</summary>
    public abstract void Stop(IActorRef actor);

    /// <summary>Deletes the journal's events up to a sequence number, asynchronously.</summary>
    public abstract void DeleteJournalTo(long sequenceNr);

    /// <summary>Sends a message with the node as its sender.</summary>
    public void Tell(IActorRef receiver, object message) => receiver.Tell(message, Self);

    /// <summary>Sends a message to the state machine's actor.</summary>
    public void TellStateMachine(object message) => Tell(StateMachine, message);

    /// <summary>Sends a message to a peer with the node as its sender.</summary>
    public void Tell(Server receiver, IPeerMessage message) => Tell(Resolve(receiver), message);

    /// <summary>Starts a single timer, unless it is running.</summary>
    public void EnsureTimer(NodeTick tick, TimeSpan delay)
    {
        if (!Timers.IsTimerActive(tick))
        {
            Timers.StartSingleTimer(tick, tick, delay);
        }
    }

    /// <summary>Responds to the sender of the current message.</summary>
    public void Reply(object response) => Tell(Sender, response);

    /// <summary>
    /// Returns whether to log a message about a server now. Each combination of server and reason is rate-limited.
    /// </summary>
    public bool ShouldLog(ServerId server, string reason) => _logLimiter.ShouldLog((server, reason), state.Now, out _);
}
