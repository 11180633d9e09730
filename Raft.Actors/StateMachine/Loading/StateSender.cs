using Akka.Event;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Streams a snapshot of on-disk state to one follower, at the follower's pace. It stops when the transfer ends or the
/// follower stops responding, because an open snapshot keeps a database from reclaiming space.
/// </summary>
/// <param name="firstRequest">The follower's first request.</param>
/// <param name="state">The snapshot to send.</param>
/// <param name="settings">This server's settings.</param>
internal sealed class StateSender(SendState firstRequest, OutgoingState state, RaftSettings settings) : UntypedActor
{
    private TimeSpan? _sentAt;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    protected override void PreStart()
    {
        Context.Watch(firstRequest.Transfer);
        SetReceiveTimeout(settings.Replication.SnapshotIdleTimeout);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StateTransferRequest { IsRepeated: true } when Now - _sentAt < settings.Replication.ResponseTimeout / 2:
                // It was sent before those chunks. Many pile up behind a slow block, and each would resend the whole window.
                break;
            case StateTransferRequest request:
                Send(request);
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

    private void Send(StateTransferRequest request)
    {
        try
        {
            foreach (var chunk in state.ChunksFor(request))
            {
                firstRequest.Link.Peer.Tell(chunk, firstRequest.Transfer);
                _sentAt = Now;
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
}
