using System.Globalization;
using Akka.Event;
using Raft.Actors.LogLines;
using Raft.Actors.Node.State;
using Raft.Actors.Resting;

namespace Raft.Actors.Node.Effects;

/// <summary>
/// Everything that the node's parts do to the world: messages, children, timers and log lines. The node's outbox is its actor's
/// context; a test's is a list.
/// </summary>
internal abstract class Outbox(NodeState state)
{
    private readonly RepeatedLines _lines = new();

    /// <summary>The node's own address.</summary>
    public abstract IActorRef Self { get; }

    /// <summary>The sender of the message that is being handled. Steps that are due afterwards must not use it.</summary>
    public abstract IActorRef Sender { get; }

    /// <summary>The node's supervisor.</summary>
    public abstract IActorRef Supervisor { get; }

    /// <summary>The pulse of the node's process; null: the group never rests.</summary>
    public abstract IActorRef? Pulse { get; }

    /// <summary>The node's log.</summary>
    public abstract ILoggingAdapter Logger { get; }

    /// <summary>Timers by <see cref="NodeTick"/>.</summary>
    public abstract ITimerScheduler Timers { get; }

    /// <summary>The actor that carries messages to another server's node.</summary>
    public abstract IActorRef Resolve(Server server);

    /// <summary>Draws 64 random bits that nobody can guess.</summary>
    public abstract ulong NewToken();

    /// <summary>The same as a part of an actor's name.</summary>
    public string NewSecret() => NewToken().ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Starts a child of the node.</summary>
    public abstract IActorRef Spawn(Props props, string name);

    /// <summary>Stops the node or a child of it.</summary>
    public abstract void Stop(IActorRef actor);

    /// <summary>Has the journal delete its events up to a sequence number.</summary>
    public abstract void DeleteJournalTo(long sequenceNr);

    /// <summary>Tells an actor something in the node's name.</summary>
    public void Tell(IActorRef receiver, object message) => receiver.Tell(message, Self);

    /// <summary>Tells another server something in the node's name.</summary>
    public void Tell(Server receiver, IPeerMessage message) => Tell(Resolve(receiver), message);

    /// <summary>Has the pulse vouch for a rest with another server, until that server's process is silent for a time.</summary>
    public void BeginRest(ulong token, Server other, TimeSpan patience) => Tell(
        Pulse!,
        new BeginRest(token, Resolve(other).Path.Address, state.HeaderTo(other.Id), state.Settings.HeartbeatInterval, patience));

    /// <summary>Ends all rests of the node.</summary>
    public void EndRests() => Tell(Pulse!, Resting.EndRests.Instance);

    /// <summary>Answers the message that is being handled.</summary>
    public void Reply(object answer) => Tell(Sender, answer);

    /// <summary>Whether something about a server is worth a line in the log now: each reason once in a while.</summary>
    public bool ShouldLog(ServerId server, string reason) => _lines.ShouldLog(server, reason, state.Now);
}
