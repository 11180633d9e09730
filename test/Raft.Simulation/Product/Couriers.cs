using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Outbox;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>The outbox handlers of a <see cref="TypedService"/>. Until the faults end, they fail as real ones do.</summary>
internal sealed class Couriers(TypedService service)
{
    public const string NoticeKind = "notice";
    public const string MemoKind = "memo";
    public const int MemoConcurrency = 2;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private static readonly OutboxHandlerOptions NoticeOptions =
        new() { ShouldRetry = static failure => failure is not NotSupportedException };

    private static readonly OutboxHandlerOptions MemoOptions = NoticeOptions with
    {
        Timeout = TimeSpan.FromSeconds(1),
        MaxConcurrency = MemoConcurrency,
        MaxAttempts = 2,
        MinBackoff = TimeSpan.FromMilliseconds(300),
    };

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "couriers");

    private enum Behavior
    {
        Succeed,
        SucceedAtOnce,
        SucceedLate,
        ThrowAtOnce,
        Throw,
        ThrowLate,
        Refuse,
        CancelItself,
        AwaitCancellation,
        Hang,
    }

    /// <summary>The time that a successful attempt takes; null for a short, random one.</summary>
    public TimeSpan? Duration { get; set; }

    private SimulatedCluster Cluster => service.Cluster;

    /// <summary>Returns the name by which the rules know a message, whatever its ID.</summary>
    public static (string Kind, long Write) Identify(EncodedPayload payload) => TypedPayloads.TypeNameIn(payload) == "Notice"
        ? (NoticeKind, ((SecondRelease.Bulletin)TypedPayloads.Decode<SecondRelease.Bulletin>(payload)!).Writes[^1])
        : Identify((Memo)TypedPayloads.Decode<Memo>(payload)!);

    public OutboxTarget CreateTarget(Replica replica)
    {
        var handlers = new OutboxHandlers()
            .Add<SecondRelease.Bulletin>((message, token) => HandleAsync(replica, message, token), NoticeOptions)
            .Add<Memo>((message, token) => HandleAsync(replica, message, token), MemoOptions);

        // The simulation has no thread pool.
        return handlers.ForGroup(service.Name) with { DeliverAsync = handlers.DeliverAsync };
    }

    private static (string Kind, long Write) Identify(Memo memo) => (memo.IsReply ? "reply" : MemoKind, memo.Write);

    private Task HandleAsync(Replica replica, OutboxMessage<SecondRelease.Bulletin> message, CancellationToken token)
    {
        var (name, list, _) = message.Body;
        var key = service.Keys.Find(key => key.Name == name)!;
        key.Observe(list, TimeSpan.Zero, "a message");
        var attempt = new Attempt(replica, key, message.Id, (NoticeKind, list[^1]), name, token)
        {
            Predecessor = list is [.., var previous, _] ? (NoticeKind, previous) : null,
        };
        return StartAsync(attempt);
    }

    private Task HandleAsync(Replica replica, OutboxMessage<Memo> message, CancellationToken token)
    {
        var memo = message.Body;
        var key = service.Keys.Find(key => key.Name == memo.Key)!;
        return StartAsync(new Attempt(replica, key, message.Id, Identify(memo), $"{memo.Write}", token));
    }

    private Task StartAsync(Attempt attempt)
    {
        // An earlier handler in the same turn may have killed the process.
        if (attempt.Process.IsAlive)
        {
            service.Deliveries.OnStarted(attempt);
            service.Effects.OnHandling(attempt.Replica, EffectKinds.Outbox, attempt.Message.Write, attempt.Id);
        }

        var behavior = DrawBehavior();
        Cluster.Trace(attempt.Process.Name, $"handler of {attempt.Id} {attempt.Message}: {behavior}");
        if (behavior != Behavior.ThrowAtOnce)
        {
            return RunAsync(attempt, behavior);
        }

        service.Deliveries.OnEnded(attempt);
        throw new InvalidOperationException("a simulated bug before the handler has a task");
    }

    private Behavior DrawBehavior() => (Cluster.IsHealed ? 1 : _random.Fraction()) switch
    {
        < 0.05 => _random.Pick(Behavior.SucceedLate, Behavior.ThrowLate, Behavior.AwaitCancellation, Behavior.Refuse),
        < 0.055 => Behavior.Hang,
        < 0.25 => _random.Pick(Behavior.ThrowAtOnce, Behavior.Throw, Behavior.CancelItself, Behavior.SucceedAtOnce),
        _ => Behavior.Succeed,
    };

    private async Task RunAsync(Attempt attempt, Behavior behavior)
    {
        try
        {
            await WaitAsync(attempt, behavior);
            if (CreateFailure(behavior, attempt.Token) is { } failure)
            {
                throw failure;
            }

            if (attempt is { Process.IsAlive: true, Message.Kind: MemoKind })
            {
                await service.ReplyAsync(attempt.Key, attempt.Message.Write);
            }

            if (attempt.Process.IsAlive)
            {
                service.Deliveries.OnSucceeded(attempt);
            }
        }
        finally
        {
            service.Deliveries.OnEnded(attempt);
        }
    }

    private async Task WaitAsync(Attempt attempt, Behavior behavior)
    {
        // A token's callbacks would run on the thread pool.
        var outlastsTimeout = behavior is Behavior.SucceedLate or Behavior.ThrowLate or Behavior.AwaitCancellation;
        while (outlastsTimeout && attempt.Process.IsAlive && !attempt.Token.IsCancellationRequested)
        {
            await Cluster.DelayAsync(PollInterval);
        }

        await (behavior switch
        {
            Behavior.SucceedAtOnce or Behavior.AwaitCancellation => Task.CompletedTask,
            Behavior.SucceedLate or Behavior.ThrowLate => Cluster.DelayAsync(TimeSpan.FromSeconds(_random.Pick(0.1, 1, 3))),
            Behavior.Hang => Cluster.UntilAsync(() => Cluster.IsHealed),
            _ => Cluster.DelayAsync(Duration ?? TimeSpan.FromMilliseconds(_random.Pick(1, 1, 50, 200))),
        });
    }

    private static Exception? CreateFailure(Behavior behavior, CancellationToken token) => behavior switch
    {
        Behavior.Throw or Behavior.ThrowLate or Behavior.Hang => new IOException("a simulated outage of the mail service"),
        Behavior.Refuse => new NotSupportedException("a simulated refusal of the address"),
        Behavior.CancelItself => new TaskCanceledException("a simulated timeout", null, new CancellationToken(canceled: true)),
        Behavior.AwaitCancellation => new OperationCanceledException(token),
        _ => null,
    };
}
