namespace Raft.Tests.Locks;

/// <summary>Starts actors that run on their senders' threads, so that a fake clock never runs ahead of them.</summary>
internal static class InlineActors
{
    private static readonly ActorSystem System = ActorSystem.Create("inline", """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        inline { type = "Akka.TestKit.CallingThreadDispatcherConfigurator, Akka.TestKit", throughput = 1000000 }
        """);

    public static IActorRef Spawn(Props props)
    {
        // The guardian starts a top-level actor on another thread, and that one handles whatever has arrived until it is done.
        var actor = System.ActorOf(props.WithDispatcher("inline"));
        using var handled = new ManualResetEventSlim();
        for (var thread = -1; thread != Environment.CurrentManagedThreadId; handled.Reset())
        {
            actor.Tell(new Identify(null), new Probe(() =>
            {
                thread = Environment.CurrentManagedThreadId;
                handled.Set();
            }));
            handled.Wait();
        }

        return actor;
    }

    private sealed class Probe(Action onMessage) : MinimalActorRef
    {
        public override ActorPath Path => System.DeadLetters.Path;

        public override IActorRefProvider Provider => ((ExtendedActorSystem)System).Provider;

        protected override void TellInternal(object message, IActorRef sender) => onMessage();
    }
}
