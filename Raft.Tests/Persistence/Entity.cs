using Akka.Persistence;
using Raft.Persistence;

namespace Raft.Tests.Persistence;

/// <summary>A test's handle to a <see cref="ListActor"/>.</summary>
internal sealed record Entity(IActorRef Actor)
{
    /// <summary>Runs an action inside the actor, and returns the actor's first response.</summary>
    public async Task<T> RunAsync<T>(Action<ListActor> work) =>
        Assert.IsAssignableFrom<T>(await Actor.Ask(work, EntityGroup.WaitTimeout));

    public Task<object[]> StateAsync() => RunAsync<object[]>(static actor => actor.Reply(actor.State.ToArray()));

    /// <summary>Persists events with one <c>PersistAll</c>, and returns the last sequence number.</summary>
    public Task<long> WriteAsync(params object[] events) => RunAsync<long>(actor => actor.Write(events));

    public Task<Rejected> ExpectRejectedWriteAsync(params object[] events) => RunAsync<Rejected>(actor => actor.Write(events));

    public async Task<RaftPersistenceException> ExpectFailedWriteAsync(params object[] events) =>
        Assert.IsType<RaftPersistenceException>((await RunAsync<Failed>(actor => actor.Write(events))).Cause);

    public Task DeleteAsync(long to) => RunAsync<DeleteMessagesSuccess>(actor => actor.DeleteMessages(to));

    public Task SaveAsync(object state) => RunAsync<SaveSnapshotSuccess>(actor => actor.SaveSnapshot(state));
}

internal sealed record Rejected(Exception Cause);

internal sealed record Failed(Exception Cause);

/// <summary>
/// A persistent actor whose state is a list of its snapshot and events, and which runs the actions sent to it.
/// </summary>
internal sealed class ListActor(string id, Recovery recovery) : UntypedPersistentActor
{
    private IActorRef _replyTo = ActorRefs.Nobody;

    public override string PersistenceId => id;

    public override Recovery Recovery => recovery;

    public List<object> State { get; } = [];

    public void Reply(object response) => _replyTo.Tell(response);

    public void Write(object[] events)
    {
        var remaining = events.Length;
        PersistAll(events, stored =>
        {
            State.Add(stored);
            if (--remaining == 0)
            {
                Reply(LastSequenceNr);
            }
        });
    }

    protected override void OnRecover(object message)
    {
        if (message is not RecoveryCompleted)
        {
            State.Add(message is SnapshotOffer offer ? offer.Snapshot : message);
        }
    }

    protected override void OnCommand(object message)
    {
        if (message is Action<ListActor> work)
        {
            _replyTo = Sender;
            work(this);
        }
        else
        {
            Reply(message);
        }
    }

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => Reply(new Rejected(cause));

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Reply(new Failed(cause));
}
