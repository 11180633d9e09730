using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.TestKit.Groups;

/// <summary>Stands in for a client's actor, so that code which needs a <see cref="RaftClient"/> runs in virtual time.</summary>
internal static class TestClientActor
{
    /// <summary>Creates a client whose calls run the group, and return completed tasks.</summary>
    /// <param name="world">The group's world.</param>
    /// <param name="ask">Sends a request to the group with a timeout, and returns the response or a failure.</param>
    public static RaftClient CreateClient(SimulatedWorld world, Func<IRaftRequest, TimeSpan, object> ask)
    {
        var path = new RootActorPath(Address.AllSystems) / "test-client";
        var actor = new CallbackActorRef(world, path, (message, sender) => sender!.Tell(Respond((ClientRequest)message)));
        return new RaftClient(actor, new VirtualEnvironment(new VirtualTime(world)));

        object Respond(ClientRequest request)
        {
            var timeout = request.Timeout!.Value;
            var deadline = world.TotalElapsed + timeout;
            var response = ask(request.Request, timeout);

            // No other caller runs the group meanwhile, so a watch without a timeout would hang the test.
            while (request.Request is ReadChanges { Wait.Ticks: > 0 } && response is ChangesRead { Changes.IsEmpty: true })
            {
                response = world.TotalElapsed < deadline
                    ? ask(request.Request, timeout)
                    : new DeadlineExceeded(RaftOutcome.NotDone, 1, "no key has changed in that much virtual time");
            }

            return response;
        }
    }

    private sealed class VirtualEnvironment(TimeProvider time) : ClientEnvironment
    {
        public override TimeProvider Time => time;

        public override bool IsSingleThreaded => true;

        public override ILoggingAdapter GetLogger(IActorRef client, Type source) => NoLogger.Instance;
    }

    private sealed class VirtualTime(SimulatedWorld world) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => world.TotalElapsed.Ticks;
    }
}
