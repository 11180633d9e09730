using Akka.Event;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Streams a snapshot of on-disk state to one follower, at the follower's pace. It stops when the transfer ends or the
/// follower stops responding, because an open snapshot keeps a database from reclaiming space.
/// </summary>
/// <param name="firstRequest">The follower's first request.</param>
/// <param name="state">The snapshot to send.</param>
/// <param name="settings">This server's settings.</param>
internal sealed class StateSender(SendState firstRequest, OutgoingState state, RaftSettings settings) : UntypedActor, IWithTimers
{
    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.Watch(firstRequest.Transfer);
        SetReceiveTimeout(settings.Replication.SnapshotIdleTimeout);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StateTransferRequest request:
                state.OnRequest(request);
                Send();
                break;
            case RateAllows:
                Send();
                break;
            case Terminated or ReceiveTimeout:
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop() => state.Dispose();

    private void Send()
    {
        try
        {
            foreach (var chunk in state.TakeSendable())
            {
                firstRequest.Link.Peer.Tell(chunk, firstRequest.Transfer);
            }

            if (state.Delay is { } delay && !Timers.IsTimerActive(nameof(RateAllows)))
            {
                Timers.StartSingleTimer(nameof(RateAllows), new RateAllows(), delay);
            }
        }
        catch (Exception exception)
        {
            // Producing chunks runs the application's snapshot code. An exception fails only this attempt, and the follower
            // retries.
            Context.GetLogger().Warning(
                "{Server} failed to read its state for follower {Follower}: {Reason}",
                settings.PersistenceId, firstRequest.Link.Follower, exception.Message);
            if (exception is StateDamagedException)
            {
                Context.Parent.Tell(exception);
            }

            Context.Stop(Self);
        }
    }

    private sealed record RateAllows : INotInfluenceReceiveTimeout;
}
