using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.StateMachine.Verifying;

namespace Raft.Actors.StateMachine.Exporting;

/// <summary>
/// Holds a replica's view at a <see cref="EntryKind.Witness"/> entry, and hashes it on the first request. It stops when no
/// client asks, because an open view keeps memory and disk space from being reclaimed.
/// </summary>
/// <param name="view">The view, which this actor disposes; null if the state cannot be hashed.</param>
/// <param name="report">The response, without a hash.</param>
internal sealed class ConfirmationHashActor(ICanonicalSnapshot? view, WitnessReport report) : UntypedActor
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(15);

    private IRaftReply _response = report with { IsHashing = view is not null };
    private StateHasher? _hasher;

    protected override void PreStart() => SetReceiveTimeout(IdleTimeout);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadWitness:
                StartHashingOnce();
                Sender.Tell(_response);
                break;
            case ReadEnded { Failure: { } failure }:
                _response = new SnapshotNotFound($"it failed to hash its state: {failure.Message}");
                if (failure is StateDamagedException)
                {
                    Context.Parent.Tell(failure);
                }

                break;
            case ReadEnded:
                _response = report with { Hash = _hasher!.Hash };
                break;
            case ReceiveTimeout:
                Context.Stop(Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop()
    {
        if (_hasher is null)
        {
            view?.Dispose();
        }
    }

    // A client is waiting, so the hash is not throttled.
    private void StartHashingOnce()
    {
        if (view is not null && _hasher is null)
        {
            _hasher = new StateHasher([], view);
            var steps = _hasher.Steps();
            Context.ActorOf(Props.Create(() => new PacedReader(steps, view, 0)).WithDispatcher(Context.Props.Dispatcher), "hash");
        }
    }
}
