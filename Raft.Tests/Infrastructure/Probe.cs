using System.Collections.Concurrent;
using Akka.Dispatch.SysMsg;

namespace Raft.Tests.Infrastructure;

/// <summary>Queues messages until the test receives them. Unlike Akka's TestProbe, it can wait in virtual time.</summary>
public sealed class Probe : MinimalActorRef
{
    private readonly ConcurrentQueue<Envelope> _messages = new();
    private readonly ITestTime _time;
    private readonly TimeSpan _timeout;
    private TaskCompletionSource<bool>? _arrival;

    internal Probe(ITestTime time, string name, TimeSpan timeout)
    {
        (_time, _timeout) = (time, timeout);
        Path = Provider.RootPath / "probes" / name;
    }

    public override ActorPath Path { get; }

    public override IActorRefProvider Provider => ((ExtendedActorSystem)_time.Sys).Provider;

    /// <summary>The messages that are still queued.</summary>
    public IEnumerable<object> Messages => _messages.Select(static envelope => envelope.Message);

    /// <summary>The sender of the most recently dequeued message.</summary>
    public IActorRef LastSender { get; private set; } = ActorRefs.Nobody;

    public void Reply(object message) => LastSender.Tell(message, this);

    /// <summary>Dequeues the next message and asserts its type.</summary>
    public async Task<T> ExpectMsgAsync<T>() => Assert.IsAssignableFrom<T>(await DequeueAsync(_timeout));

    /// <summary>Asserts that no message is queued, and that none arrives within a duration.</summary>
    public async Task ExpectNoMsgAsync(TimeSpan duration)
    {
        object? message = null;
        var failure = await Record.ExceptionAsync(async () => message = await DequeueAsync(duration));
        Assert.Null(message);
        Assert.IsType<TimeoutException>(failure);
    }

    /// <summary>Dequeues messages until one matches the predicate, and returns it.</summary>
    public async Task<T> FishForMessageAsync<T>(Func<T, bool> predicate)
    {
        var clock = _time.Sys.Scheduler;
        var deadline = clock.MonotonicClock + _timeout;
        for (var left = _timeout; left > TimeSpan.Zero; left = deadline - clock.MonotonicClock)
        {
            if (await DequeueAsync(left) is T message && predicate(message))
            {
                return message;
            }
        }

        throw new TimeoutException($"no matching {typeof(T).Name} arrived within {_timeout}");
    }

    /// <summary>Subscribes the probe to an actor's <see cref="Terminated"/> message.</summary>
    public void Watch(IActorRef actor)
    {
        var watched = (IInternalActorRef)actor;
        watched.SendSystemMessage(new Akka.Dispatch.SysMsg.Watch(watched, this));
    }

    public override void SendSystemMessage(ISystemMessage message)
    {
        if (message is DeathWatchNotification death)
        {
            TellInternal(new Terminated(death.Actor, death.ExistenceConfirmed, death.AddressTerminated), death.Actor);
        }
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        _messages.Enqueue(new Envelope(message, sender));
        Interlocked.Exchange(ref _arrival, null)?.SetResult(true);
    }

    private async Task<object> DequeueAsync(TimeSpan timeout)
    {
        while (true)
        {
            // Install the signal before checking the queue, so a message that arrives in between is not missed.
            var arrival = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref _arrival, arrival);
            if (_messages.TryDequeue(out var envelope))
            {
                LastSender = envelope.Sender;
                return envelope.Message;
            }

            await _time.Await(arrival.Task, timeout);
        }
    }
}
