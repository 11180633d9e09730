using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Common.Dispatch;

/// <summary>Tests which requests wait for a batch. Request 0 is pending when each test begins.</summary>
public sealed class RequestBatcherTests
{
    private readonly List<IThreadPoolWorkItem> _deferred = [];
    private readonly Recorder _target = new();
    private readonly RequestBatcher _batcher;

    public RequestBatcherTests()
    {
        _batcher = new RequestBatcher(_deferred.Add);
        Send(0);
    }

    [Fact]
    public Task Concurrent_requests_are_sent_together_in_one_turn() => Task.Run(() =>
    {
        Send(1);
        Send(2);
        Assert.Equal([0], _target.Requests);

        Assert.Single(_deferred).Execute();

        Assert.Equal([0, 1, 2], _target.Requests);
        Assert.True(_target.WasInTurn);
    });

    [Fact]
    public Task Only_caller_sends_at_once() => Task.Run(() =>
    {
        _batcher.OnCompleted();
        Send(1);
        Assert.Equal([0, 1], _target.Requests);
    });

    [Fact]
    public Task Urgent_request_is_sent_at_once_behind_the_waiting_ones() => Task.Run(() =>
    {
        Send(1);
        Send(2, isUrgent: true);
        Assert.Equal([0, 1, 2], _target.Requests);
    });

    [Fact]
    public Task Full_batch_does_not_wait_for_the_thread_pool() => Task.Run(() =>
    {
        Enumerable.Range(1, RequestBatcher.MaxBatchSize + 1).ToList().ForEach(request => Send(request));
        Assert.Equal(Enumerable.Range(0, RequestBatcher.MaxBatchSize + 1), _target.Requests);
        Assert.Equal(2, _deferred.Count);
    });

    [Fact]
    public void Caller_on_its_own_thread_does_not_wait_for_the_thread_pool()
    {
        var caller = new Thread(() => Send(1));
        caller.Start();
        caller.Join();
        Assert.Equal([0, 1], _target.Requests);
    }

    private void Send(int request, bool isUrgent = false) => _batcher.Send(_target, request, ActorRefs.Nobody, isUrgent);

    private sealed class Recorder : ICanTell
    {
        public List<int> Requests { get; } = [];

        public bool WasInTurn { get; private set; }

        public void Tell(object message, IActorRef sender)
        {
            Requests.Add((int)message);
            WasInTurn = Turn.Current is not null;
        }
    }
}
