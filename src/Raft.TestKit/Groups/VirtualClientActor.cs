using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;

namespace Raft.TestKit.Groups;

/// <summary>A client's actor in a test's own actor system. It runs a test group for each request, one at a time.</summary>
/// <param name="settings">The client's settings.</param>
/// <param name="ask">Runs the group until a request has its response, or a timeout has passed in virtual time.</param>
/// <param name="tryAskForWatch">Responds to a watch's request, or returns null if it must wait for the test.</param>
internal sealed class VirtualClientActor(
    RaftClientSettings settings, Func<IRaftRequest, TimeSpan, object> ask, Func<IRaftRequest, object?> tryAskForWatch)
    : UntypedActor
{
    /// <summary>The real time for which a watch waits before it looks at the group again.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private readonly WatchRegistry _watches = new(Context, settings);

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClientRequest request when Sender is ResponseTask:
                OnWatchRequest(request);
                break;
            case ClientRequest request:
                request.ResponseRefOf(Sender).Tell(Run(() => ask(request.Request, request.Timeout ?? settings.Timeout)), Self);
                break;
            case IRaftRequest request:
                OnReceive(new ClientRequest(request));
                break;
            case IWatchRequest watch:
                _watches.Add(watch);
                break;
            case Terminated terminated:
                _watches.OnStopped(terminated.ActorRef);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // A restart would lose the watches, and leave the sender without a response. The test's next call throws a failed check.
    private static object? Run(Func<object?> request)
    {
        try
        {
            return request();
        }
        catch (Exception failure)
        {
            return new InvalidRequest(failure.Message);
        }
    }

    private void OnWatchRequest(ClientRequest request)
    {
        var response = Run(() => tryAskForWatch(request.Request));
        if (response is null)
        {
            SendLater(Self, request, Sender);
        }
        else if (request.Request is ReadChanges { From: > 0 } && response is ChangesRead { Changes.IsEmpty: true })
        {
            SendLater(Sender, response, Self);
        }
        else
        {
            Sender.Tell(response, Self);
        }
    }

    // The actor system may have Akka's TestScheduler, whose timers fire only when the test advances it.
    private static void SendLater(IActorRef recipient, object message, IActorRef sender) =>
        _ = Task.Delay(PollInterval).PipeTo(recipient, sender, success: () => message);
}
