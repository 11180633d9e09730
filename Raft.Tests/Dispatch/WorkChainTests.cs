namespace Raft.Tests.Dispatch;

/// <summary>
/// Tests that work triggered by an actor runs next on the same thread, provided that the actor's own work is known to be
/// short.
/// </summary>
public sealed class WorkChainTests : IAsyncLifetime
{
    private const string Chained = "chained";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly ActorSystem _system = ActorSystem.Create("chains", """
        chained {
          type = Dispatcher
          executor = "Raft.Actors.Dispatch.ChainedExecutor, Raft.Actors"
        }
        one-thread {
          type = Dispatcher
          executor = "Raft.Actors.Dispatch.DedicatedThreadsExecutor, Raft.Actors"
        }
        one-chained-thread {
          type = Dispatcher
          executor = "Raft.Actors.Dispatch.DedicatedThreadsExecutor, Raft.Actors"
          dedicated-threads.chained = on
        }
        """);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system.Terminate();

    [Fact]
    public async Task Follow_up_work_runs_on_the_same_thread()
    {
        var (first, second) = (Start("one-chained-thread"), Start(Chained));
        var isSame = false;
        for (var attempt = 0; attempt < 100 && !isSame; attempt++)
        {
            var thread = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
            first.Tell(() => second.Tell(() => thread.SetResult(Thread.CurrentThread.Name)));
            isSame = await thread.Task.WaitAsync(Timeout) == "one-chained-thread-1";
        }

        Assert.True(isSame, "each message woke another thread");
    }

    /// <summary>
    /// A sender may keep running after a send: for example, a state machine reports its progress and then continues with a
    /// long command.
    /// </summary>
    [Theory]
    [InlineData("one-thread")]
    [InlineData("one-chained-thread")]
    public async Task Sender_that_keeps_running_after_a_send_does_not_block_the_recipient(string dispatcher)
    {
        var (first, second) = (Start(dispatcher), Start(Chained));
        for (var time = 0; time < 3; time++)
        {
            var wasReached = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            first.Tell(() =>
            {
                using var reached = new ManualResetEventSlim();
                second.Tell(reached.Set);
                wasReached.SetResult(reached.Wait(Timeout));
            });

            Assert.True(await wasReached.Task, "the recipient waited for the end of the sender's work");
        }
    }

    /// <summary>
    /// Waking the leader's journal thread takes longer than sending to the followers, so the sends run first.
    /// </summary>
    [Fact]
    public async Task Journal_thread_is_woken_only_after_the_short_follow_up_work_has_run()
    {
        var (first, second, journal) = (Start(Chained), Start(Chained), Start("one-chained-thread"));
        var isLast = false;
        for (var attempt = 0; attempt < 100 && !isLast; attempt++)
        {
            // Retry, because the journal thread may still be awake from the previous attempt.
            var waited = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            using var writes = new ManualResetEventSlim();
            first.Tell(() =>
            {
                journal.Tell(writes.Set);
                second.Tell(() => waited.SetResult(!writes.Wait(TimeSpan.FromMilliseconds(50))));
            });

            isLast = await waited.Task.WaitAsync(Timeout);
            Assert.True(writes.Wait(Timeout));
        }

        Assert.True(isLast, "the journal thread was woken before the rest of the chain had run");
    }

    private Runner Start(string dispatcher) =>
        new(_system.ActorOf(Props.Create(() => new RunningActor()).WithDispatcher(dispatcher)));

    private sealed record Runner(IActorRef Actor)
    {
        public void Tell(Action work) => Actor.Tell(work, ActorRefs.NoSender);
    }

    private sealed class RunningActor : UntypedActor
    {
        protected override void OnReceive(object message) => ((Action)message)();
    }
}
