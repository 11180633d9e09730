using Akka.Persistence;

namespace Market;

/// <summary>An entity that stores one visit, responds with the number of all visits, and stops.</summary>
public sealed class Customer : ReceivePersistentActor
{
    public Customer(string name)
    {
        PersistenceId = $"customer-{name}";
        Recover<string>(_ => { });
        Command<string>(visit => Persist(visit, _ =>
        {
            Sender.Tell(LastSequenceNr);
            Context.Stop(Self);
        }));
    }

    public override string PersistenceId { get; }
}
