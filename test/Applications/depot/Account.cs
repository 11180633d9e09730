using Akka.Persistence;
using Akka.Persistence.Journal;

namespace DepotSample;

/// <summary>
/// An entity that handles one request, responds with what it has recovered and stored, and stops. A write stores two events, a
/// snapshot and a third event, and then deletes the first event.
/// </summary>
public sealed class Account : ReceivePersistentActor
{
    private string _state = "";

    public Account(string id)
    {
        PersistenceId = $"account-{id}";
        var caller = ActorRefs.Nobody as IActorRef;
        Recover<SnapshotOffer>(offer => _state = $"snapshot({offer.Snapshot})");
        Recover<string>(stored => _state += $" {stored}#{LastSequenceNr}");
        Command<string>(request => request == "read", _ => Respond(Sender));
        Command<string>(_ =>
        {
            caller = Sender;
            PersistAll([new Tagged($"opened-{id}", ["red"]), new Tagged($"paid-{id}", ["red", "blue"])], _ => { });
            DeferAsync(id, _ => SaveSnapshot($"{id}#{LastSequenceNr}"));
        });
        Command<SaveSnapshotSuccess>(saved => Persist($"closed-{id}", stored =>
        {
            _state = $"snapshot({id}#{saved.Metadata.SequenceNr}) {stored}#{LastSequenceNr}";
            DeleteMessages(1);
        }));
        Command<DeleteMessagesSuccess>(_ => Respond(caller));
    }

    public override string PersistenceId { get; }

    private void Respond(IActorRef caller)
    {
        caller.Tell(_state);
        Context.Stop(Self);
    }
}
