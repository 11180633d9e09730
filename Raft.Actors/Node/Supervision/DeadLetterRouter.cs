using System.Collections.Concurrent;
using Akka.Event;

namespace Raft.Actors.Node.Supervision;

/// <summary>
/// Routes dead letters to the supervisor of the actor that they were addressed to. If every supervisor subscribed by itself,
/// each message to a server that is down would reach every group in the process.
/// </summary>
internal sealed class DeadLetterRouter : MinimalActorRef, IExtension
{
    private readonly ConcurrentDictionary<ActorPath, IActorRef> _supervisors = new();

    private DeadLetterRouter(ExtendedActorSystem system)
    {
        Provider = system.Provider;
        Path = system.Provider.RootPath / "raft-dead-letters";
        system.EventStream.Subscribe(this, typeof(DeadLetter));
    }

    /// <inheritdoc />
    public override ActorPath Path { get; }

    /// <inheritdoc />
    public override IActorRefProvider Provider { get; }

    /// <summary>Returns the router of an actor system.</summary>
    public static DeadLetterRouter Of(ActorSystem system) => system.WithExtension<DeadLetterRouter, RouterProvider>();

    /// <summary>Registers a supervisor for the dead letters of its descendants.</summary>
    public void Add(IActorRef supervisor) => _supervisors[supervisor.Path] = supervisor;

    /// <summary>Unregisters a supervisor.</summary>
    public void Remove(IActorRef supervisor) => _supervisors.TryRemove(KeyValuePair.Create(supervisor.Path, supervisor));

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender)
    {
        for (var path = ((DeadLetter)message).Recipient.Path; path is ChildActorPath; path = path.Parent)
        {
            if (_supervisors.TryGetValue(path.Parent, out var supervisor))
            {
                supervisor.Tell(message, sender);
                return;
            }
        }
    }

    private sealed class RouterProvider : ExtensionIdProvider<DeadLetterRouter>
    {
        public override DeadLetterRouter CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
