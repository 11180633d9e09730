using Akka.Event;
using Raft.Actors.Replication;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Durable;

/// <summary>
/// Reads a view of a state on disk for one follower, at that follower's pace. It ends with the transfer, or when the follower
/// falls silent: an open view keeps a database from cleaning up.
/// </summary>
/// <param name="first">The follower's first wish.</param>
/// <param name="state">The view.</param>
/// <param name="settings">This server's settings.</param>
internal sealed class StateSender(SendState first, OutgoingState state, RaftSettings settings) : UntypedActor
{
    protected override void PreStart()
    {
        Context.Watch(first.Transfer);
        SetReceiveTimeout(settings.Replication.TransferSilence);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StateWanted wanted:
                Send(wanted);
                break;
            case Terminated or ReceiveTimeout:
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop() => state.Dispose();

    private void Send(StateWanted wanted)
    {
        try
        {
            foreach (var piece in state.PiecesFor(wanted))
            {
                first.Link.Peer.Tell(piece, first.Transfer);
            }
        }
        catch (Exception thrown)
        {
            // The user's view is read here. An exception spoils this attempt and nothing else; the follower makes another.
            Context.GetLogger().Warning(
                "{0} cannot read its state for {1}: {2}", settings.PersistenceId, first.Link.Follower, thrown.Message);
            if (thrown is StateDamagedException)
            {
                Context.Parent.Tell(thrown);
            }

            Context.Stop(Self);
        }
    }
}
