using Akka.Actor;
using Raft;

namespace Ledger;

/// <summary>
/// An ordinary actor that serves one customer at a time. It responds to a command or a query with the state machine's
/// result, or with a <see cref="RaftFailure"/>.
/// </summary>
/// <param name="raft">A client's actor, or the actor of the server that leads.</param>
public sealed class Teller(IActorRef raft) : UntypedActor, IWithUnboundedStash
{
    public IStash Stash { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ILedgerCommand command:
                raft.Tell(new Apply(command));
                Become(Serving(Sender));
                break;
            case GetBalance query:
                raft.Tell(new Read(query));
                Become(Serving(Sender));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private UntypedReceive Serving(IActorRef customer) => message =>
    {
        switch (message)
        {
            case Applied applied:
                Finish(customer, applied.Result);
                break;
            case ReadResult read:
                Finish(customer, read.Result);
                break;
            case RaftFailure failure:
                Finish(customer, failure);
                break;
            default:
                Stash.Stash();
                break;
        }
    };

    private void Finish(IActorRef customer, object? response)
    {
        customer.Tell(response);
        Become(OnReceive);
        Stash.UnstashAll();
    }
}
