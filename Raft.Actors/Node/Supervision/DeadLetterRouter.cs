using System.Collections.Concurrent;
using Akka.Event;

namespace Raft.Actors.Node.Supervision;

/// <summary>
/// Gives each supervisor the dead letters of the actors below it. If all listened by themselves, each message to a server that is
/// down would reach every group of the process.
/// </summary>
internal sealed class DeadLetterRouter : MinimalActorRef, IExtension
{
    private readonly ConcurrentDictionary<ActorPath, IActorRef> _supervisors = new();

    private DeadLetterRouter(ExtendedActorSystem system)
    {
        (Provider, Path) = (system.Provider, system.Provider.RootPath / "raft-dead-letters");
        system.EventStream.Subscribe(this, typeof(DeadLetter));
    }

    /// <inheritdoc />
    public override ActorPath Path { get; }

    /// <inheritdoc />
    public override IActorRefProvider Provider { get; }

    /// <summary>That of an actor system.</summary>
    public static DeadLetterRouter Of(ActorSystem system) => system.WithExtension<DeadLetterRouter, RouterProvider>();

    /// <summary>A supervisor gets its dead letters from now on.</summary>
    public void Add(IActorRef supervisor) => _supervisors[supervisor.Path] = supervisor;

    /// <summary>It gets none any more.</summary>
    public void Remove(IActorRef supervisor) => _supervisors.TryRemove(KeyValuePair.Create(supervisor.Path, supervisor));

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender)
    {
        for (var above = ((DeadLetter)message).Recipient.Path; above is ChildActorPath; above = above.Parent)
        {
            if (_supervisors.TryGetValue(above.Parent, out var supervisor))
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
