using Raft.Tables.Outbox;
using Raft.TestKit.World;

namespace Raft.TestKit.Groups;

/// <summary>
/// Runs a test group for callers on any thread, and calls the application's outbox handlers between its steps. Virtual time
/// stands still while a handler runs, so its real duration changes nothing, and it may call the group itself.
/// </summary>
internal sealed class TestRunner(SimulatedWorld world)
{
    private readonly Lock _gate = new();
    private readonly List<HandlerCall> _calls = [];
    private bool _isAwaitingHandler;

    public SimulatedWorld World => world;

    public void RunLocked(Action action)
    {
        lock (_gate)
        {
            // An async test may continue on another thread after each await.
            world.MoveToThisThread();
            action();
        }
    }

    /// <summary>Runs the group for some time, or until a condition holds. Call it within <see cref="RunLocked"/>.</summary>
    public void RunFor(TimeSpan time, Func<bool>? condition = null)
    {
        var end = world.Elapsed + time;
        while (true)
        {
            world.RunUntil(end, () => FindDueCall() is not null || condition?.Invoke() == true);
            if (FindDueCall() is not { } call)
            {
                return;
            }

            Attend(call);
        }
    }

    /// <summary>Like <see cref="RunFor"/>, but leaves the outbox handlers to the next call of that.</summary>
    public void RunWithoutHandlers(TimeSpan time, Func<bool> condition) => world.RunUntil(world.Elapsed + time, condition);

    /// <summary>Calls a handler after the current step. The task completes on the simulation's thread.</summary>
    public Task CallAsync(OutboxTarget target, OutboxDelivery delivery, CancellationToken cancellationToken)
    {
        var call = new HandlerCall(world.Running!, target, delivery, cancellationToken);
        _calls.Add(call);
        return call.Outcome.Task;
    }

    // Handlers start one at a time, so that a test is repeatable.
    private HandlerCall? FindDueCall() => _isAwaitingHandler ? null : _calls.Find(static call => call.IsDue);

    private void Attend(HandlerCall call)
    {
        if (!call.Process.IsAlive)
        {
            _calls.Remove(call);
            return;
        }

        call.IsCancellationSeen = call.Token.IsCancellationRequested;
        var task = call.Task ??= call.Target.DeliverAsync(call.Delivery, call.Token);
        WaitUnlocked(task, call.Delivery.Timeout);
        if (task.IsCompleted)
        {
            _calls.Remove(call);
            world.Schedule(TimeSpan.Zero, call.Process, () => call.Outcome.SetFromTask(task));
        }
    }

    private void WaitUnlocked(Task task, TimeSpan timeout)
    {
        _isAwaitingHandler = true;
        _gate.Exit();
        try
        {
            // This does not throw the handler's exception, which is for the leader.
            Task.WaitAny([task], (int)Math.Min(timeout.TotalMilliseconds, int.MaxValue));
        }
        finally
        {
            _gate.Enter();
            world.MoveToThisThread();
            _isAwaitingHandler = false;
        }
    }

    private sealed record HandlerCall(Incarnation Process, OutboxTarget Target, OutboxDelivery Delivery, CancellationToken Token)
    {
        public TaskCompletionSource Outcome { get; } = new();

        /// <summary>The handler's task; null until it is called.</summary>
        public Task? Task { get; set; }

        public bool IsCancellationSeen { get; set; }

        /// <summary>Whether it must start, has ended, or needs time to react to its cancellation.</summary>
        public bool IsDue => Task is null or { IsCompleted: true } || Token.IsCancellationRequested != IsCancellationSeen;
    }
}
