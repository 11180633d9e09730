using System.Collections.Concurrent;

namespace Raft.Tests.Actors.Common.Dispatch;

/// <summary>
/// Tests that actors run on dedicated threads, including after the dispatcher has had no actors for a while, as happens
/// between two incarnations of a node.
/// </summary>
public sealed class DedicatedThreadsExecutorTests : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly ActorSystem _system = ActorSystem.Create("threads", """
        two-threads {
          type = Dispatcher
          executor = "Raft.Actors.Common.Dispatch.DedicatedThreadsExecutor, Raft.Actors"
          dedicated-threads.count = 2
          shutdown-timeout = 20ms
        }
        no-threads {
          type = Dispatcher
          executor = "Raft.Actors.Common.Dispatch.DedicatedThreadsExecutor, Raft.Actors"
          dedicated-threads.count = 0
        }
        """);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task Actors_run_only_on_the_configured_number_of_dedicated_threads()
    {
        var actors = Enumerable.Range(0, 8).Select(_ => Start()).ToArray();
        var names = new ConcurrentDictionary<string, bool>();
        await Task.WhenAll(Enumerable.Range(0, 400).Select(async i =>
            names.TryAdd(await actors[i % actors.Length].Ask<string>("where", Timeout), true)));
        Assert.InRange(names.Count, 1, 2);
        Assert.All(names.Keys, static name => Assert.StartsWith("two-threads-", name, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Dispatcher_starts_new_threads_after_an_idle_shutdown()
    {
        var (first, thread) = (Start(), new TaskCompletionSource<Thread>());
        first.Tell(thread);
        var ended = await thread.Task.WaitAsync(Timeout);
        await first.GracefulStop(Timeout);
        Assert.True(ended.Join(Timeout), "the thread of a dispatcher without actors did not exit");
        Assert.StartsWith("two-threads-", await Start().Ask<string>("where", Timeout), StringComparison.Ordinal);
    }

    [Fact]
    public void Thread_count_of_zero_is_rejected()
    {
        var refused = Assert.ThrowsAny<Exception>(
            () => _system.ActorOf(Props.Create(() => new ThreadReportingActor()).WithDispatcher("no-threads")));
        Assert.Contains("count = 0", refused.ToString(), StringComparison.Ordinal);
    }

    private IActorRef Start() => _system.ActorOf(Props.Create(() => new ThreadReportingActor()).WithDispatcher("two-threads"));

    private sealed class ThreadReportingActor : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is TaskCompletionSource<Thread> request)
            {
                request.SetResult(Thread.CurrentThread);
            }
            else
            {
                Sender.Tell(Thread.CurrentThread.Name ?? "a thread without a name");
            }
        }
    }
}
