using System.Diagnostics;
using Raft.Actors.Dispatch;
using Raft.Actors.Settings;

namespace Raft.Tests.Dispatch;

/// <summary>Tests <c>raft.node-dispatcher</c> with its default settings.</summary>
public sealed class NodeDispatcherTests() : Akka.TestKit.Xunit2.TestKit(RaftSettings.DefaultConfig())
{
    private const int Messages = 100;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Actor_with_expensive_messages_yields_the_turn()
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

        Assert.InRange(await handledAtFlush.Task.WaitAsync(Timeout), 0, Messages / 2);

        void Compute()
        {
            var clock = Stopwatch.StartNew();
            SpinWait.SpinUntil(() => clock.ElapsedMilliseconds >= 2);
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
