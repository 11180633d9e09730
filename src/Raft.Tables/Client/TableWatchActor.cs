using Raft.Actors.Client;

namespace Raft.Tables.Client;

/// <summary>The progress of a table's watch.</summary>
/// <param name="Message">The message for the subscriber; null if no row has changed.</param>
/// <param name="Next">The revision from which a later watch resumes.</param>
internal sealed record WatchStep(object? Message, long Next) : INoSerializationVerificationNeeded;

/// <summary>
/// Delivers a table's changes to an actor, at that actor's pace: it reads the next step only after the last message was
/// acknowledged.
/// </summary>
internal sealed class TableWatchActor(IWatchRequest watch, TimeSpan ackTimeout, IAsyncEnumerable<WatchStep> steps)
    : UntypedActor, IWithTimers, IDisposable
{
    private readonly CancellationTokenSource _stopped = new();
    private TaskCompletionSource? _demand;
    private long _next = watch.From;
    private bool _hasStarted;

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(IWatchRequest watch, RaftClient client, IAsyncEnumerable<WatchStep> steps) =>
        Akka.Actor.Props.Create(() => new TableWatchActor(watch, client.Settings.WatchAckTimeout, steps));

    public void Dispose() => _stopped.Dispose();

    protected override void PreStart()
    {
        Context.Watch(watch.Subscriber);
        _ = ReadAsync(steps, Self, _stopped.Token);
    }

    protected override void PostStop() => _stopped.Cancel();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StepRead read:
                OnStep(read.Step, read.Demand);
                break;
            case ContinueWatch:
                Timers.Cancel(Tick.AckTimeout);
                _demand?.SetResult();
                _demand = null;
                break;
            case Tick.AckTimeout:
                End(WatchEnded.BySlowSubscriber(_next, ackTimeout));
                break;
            case Status.Failure { Cause: RaftRequestException failed }:
                End(WatchEnded.ByFailure(_next, failed.Failure));
                break;
            case Status.Failure failure:
                End(new WatchEnded(_next, WatchEnd.Refused, failure.Cause.Message));
                break;
            case StopWatching or Terminated:
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Sends each step to the actor, and waits until it asks for the next.</summary>
    private static async Task ReadAsync(IAsyncEnumerable<WatchStep> steps, IActorRef actor, CancellationToken stopped)
    {
        try
        {
            await foreach (var step in steps.WithCancellation(stopped).ConfigureAwait(false))
            {
                // Rows are decoded in the continuation, which must stay off the actor's thread.
                var demand = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                actor.Tell(new StepRead(step, demand), ActorRefs.NoSender);
                await demand.Task.WaitAsync(stopped).ConfigureAwait(false);
            }
        }
        catch (Exception failure) when (!stopped.IsCancellationRequested)
        {
            actor.Tell(new Status.Failure(failure), ActorRefs.NoSender);
        }
    }

    private void OnStep(WatchStep step, TaskCompletionSource demand)
    {
        if (!_hasStarted)
        {
            _hasStarted = true;
            watch.Subscriber.Tell(new WatchStarted(), Self);
        }

        _next = step.Next;
        if (step.Message is null)
        {
            demand.SetResult();
            return;
        }

        _demand = demand;
        Timers.StartSingleTimer(Tick.AckTimeout, Tick.AckTimeout, ackTimeout);
        watch.Subscriber.Tell(step.Message, Self);
    }

    private void End(WatchEnded end)
    {
        watch.Subscriber.Tell(end, Self);
        Context.Stop(Self);
    }

    private sealed record StepRead(WatchStep Step, TaskCompletionSource Demand) : INoSerializationVerificationNeeded;

    private enum Tick
    {
        AckTimeout,
    }
}
