using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Supervision;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Supervision;

public sealed class DeadLetterResponderTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly RaftFailure NotDone = new Unavailable("down");

    private readonly IActorRef _node;
    private readonly IActorRef _child;
    private readonly DeadLetterResponder _responder;

    public DeadLetterResponderTests()
    {
        _node = Sys.ActorOf(Props.Create(static () => new Parent()), "node");
        _child = new PathOnlyActorRef(_node.Path / "state-machine");
        _responder = new DeadLetterResponder(_node.Path, Log);
    }

    [Fact]
    public void Sender_of_an_undelivered_request_receives_a_NotDone_failure()
    {
        HandleDeadLetter(new Read("query"), _node);
        Assert.Equal(NotDone, ExpectMsg<RaftFailure>());

        HandleDeadLetter(new RunQueries([new("query", TestActor, default, default)], default), _child);
        Assert.Equal(NotDone, ExpectMsg<RaftFailure>());
    }

    [Fact]
    public void Clients_waiting_for_undelivered_committed_entries_receive_an_unknown_outcome()
    {
        var log = LogBuilder.LogOf(1, 1, 1).View;

        HandleDeadLetter(new ApplyCommitted(log, 3, [new PendingReply(2, TestActor), new PendingReply(3, TestActor)]), _child);

        Assert.Equal(new StorageFailed("2", RaftOutcome.Unknown), ExpectMsg<StorageFailed>());
        Assert.Equal(new StorageFailed("3", RaftOutcome.Unknown), ExpectMsg<StorageFailed>());
    }

    [Fact]
    public void Undelivered_snapshot_view_is_disposed()
    {
        using var view = new DisposalCountingSnapshot();

        HandleDeadLetter(new ViewTaken(1, 1, 1, [], null, view), _node);

        Assert.Equal(1, view.Disposals);
    }

    [Fact]
    public async Task Snapshot_view_is_not_disposed_in_a_turn()
    {
        var view = new DisposalCountingSnapshot();

        using (Turn.Begin())
        {
            HandleDeadLetter(new ViewTaken(1, 1, 1, [], null, view), _node);
        }

        Assert.Null(await view.DisposedIn.Task.WaitAsync(TimeSpan.FromSeconds(20)));
    }

    [Fact]
    public void Dead_letters_of_other_actors_and_Shutdown_are_ignored()
    {
        using var view = new DisposalCountingSnapshot();
        var elsewhere = new PathOnlyActorRef(_node.Path.Parent / "other");

        HandleDeadLetter(new Read("query"), elsewhere);
        HandleDeadLetter(new RunQueries([new("query", TestActor, default, default)], default), elsewhere);
        HandleDeadLetter(new ViewTaken(1, 1, 1, [], null, view), elsewhere);
        HandleDeadLetter(new Shutdown(), _node);

        // A response to any of these messages would have arrived before this marker.
        TestActor.Tell("the end");
        ExpectMsg("the end");
        Assert.Equal(0, view.Disposals);
    }

    private void HandleDeadLetter(object message, IActorRef recipient) => _responder.Respond(
        new DeadLetter(message, TestActor, recipient),
        NotDone,
        static index => new StorageFailed($"{index}", RaftOutcome.Unknown),
        ActorRefs.Nobody);

    private sealed class Parent : UntypedActor
    {
        protected override void OnReceive(object message) => Unhandled(message);
    }

    private sealed class PathOnlyActorRef(ActorPath path) : MinimalActorRef
    {
        public override ActorPath Path { get; } = path;

        public override IActorRefProvider Provider => throw new NotSupportedException();
    }

    private sealed class DisposalCountingSnapshot : IStateMachineSnapshot
    {
        public int Disposals { get; private set; }

        public TaskCompletionSource<Turn?> DisposedIn { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => throw new NotSupportedException();

        public void Dispose()
        {
            Disposals++;
            DisposedIn.TrySetResult(Turn.Current);
        }
    }
}
