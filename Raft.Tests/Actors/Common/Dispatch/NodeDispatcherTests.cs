using System.Diagnostics;
using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Common.Dispatch;

/// <summary>Tests <c>raft.node-dispatcher</c> with its default settings.</summary>
public sealed class NodeDispatcherTests() : Akka.TestKit.Xunit2.TestKit(RaftSettings.DefaultConfig())
{
    private const int Messages = 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Actor_handles_its_waiting_messages_before_the_turn_flushes()
    {
        var actor = Sys.ActorOf(Props.Create(static () => new Runner()).WithDispatcher("raft.node-dispatcher"));
        var handled = 0;
        var handledAtFlush = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        actor.Tell(new Action(() =>
        {
            Turn.Current!.FlushAtEnd(new Connection(() => handledAtFlush.SetResult(handled)));
            for (var i = 0; i < Messages; i++)
            {
                actor.Tell(new Action(Compute));
            }
        }));

        Assert.Equal(Messages, await handledAtFlush.Task.WaitAsync(Timeout));

        void Compute()
        {
            var clock = Stopwatch.StartNew();
            SpinWait.SpinUntil(() => clock.Elapsed > Turn.MaxDuration);
            handled++;
        }
    }

    private sealed class Runner : UntypedActor
    {
        protected override void OnReceive(object message) => ((Action)message)();
    }

    private sealed class Connection(Action flush) : IFlushable
    {
        public void Flush() => flush();
    }
}
