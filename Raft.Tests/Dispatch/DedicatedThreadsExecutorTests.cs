using System.Collections.Concurrent;

namespace Raft.Tests.Dispatch;

/// <summary>
/// Tests that actors run on dedicated threads, including after the dispatcher has had no actors for a while, as happens
/// between two incarnations of a node.
/// </summary>
public sealed class DedicatedThreadsExecutorTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly ActorSystem _system = ActorSystem.Create("threads", """
        two-threads {
          type = Dispatcher
          executor = "Raft.Actors.Dispatch.DedicatedThreadsExecutor, Raft.Actors"
          dedicated-threads.count = 2
          shutdown-timeout = 20ms
        }
        long-loans {
          type = Dispatcher
          executor = "Raft.Actors.Dispatch.DedicatedThreadsExecutor, Raft.Actors"
          dedicated-threads.borrow-below = 2ms
        }
        no-threads {
          type = Dispatcher
          executor = "Raft.Actors.Dispatch.DedicatedThreadsExecutor, Raft.Actors"
          dedicated-threads.count = 0
        }
        """);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task Actors_run_on_so_many_threads_as_are_asked_for_and_no_others()
    {
        var actors = Enumerable.Range(0, 8).Select(_ => Start()).ToArray();
        var names = new ConcurrentDictionary<string, bool>();
        await Task.WhenAll(Enumerable.Range(0, 400).Select(async i =>
            names.TryAdd(await actors[i % actors.Length].Ask<string>("where", Patience), true)));
        Assert.Equal(2, names.Count);
        Assert.All(names.Keys, static name => Assert.StartsWith("two-threads-", name, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Actors_that_come_when_its_threads_have_ended_get_new_ones()
    {
        var (first, thread) = (Start(), new TaskCompletionSource<Thread>());
        first.Tell(thread);
        var ended = await thread.Task.WaitAsync(Patience);
        await first.GracefulStop(Patience);
        Assert.True(ended.Join(Patience), "the thread of a dispatcher without actors did not exit");
        Assert.StartsWith("two-threads-", await Start().Ask<string>("where", Patience), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("no-threads", "count = 0")]
    [InlineData("long-loans", "borrow-below = 2ms")]
    public void A_setting_that_makes_no_sense_is_refused(string dispatcher, string setting)
    {
        var refused = Assert.ThrowsAny<Exception>(
            () => _system.ActorOf(Props.Create(() => new WhereActor()).WithDispatcher(dispatcher)));
        Assert.Contains(setting, refused.ToString(), StringComparison.Ordinal);
    }

    private IActorRef Start() => _system.ActorOf(Props.Create(() => new WhereActor()).WithDispatcher("two-threads"));

    private sealed class WhereActor : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is TaskCompletionSource<Thread> asked)
            {
                asked.SetResult(Thread.CurrentThread);
            }
            else
            {
                Sender.Tell(Thread.CurrentThread.Name ?? "a thread without a name");
            }
        }
    }
}
