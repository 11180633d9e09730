using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Exporting;

/// <summary>
/// Keeps a view of this replica's state at each recent witness entry (see <see cref="WitnessState"/>), so that its hash can be
/// compared with that of a backup. Each view is held by a <see cref="ConfirmationHashActor"/>.
/// </summary>
internal sealed class StateWitnesses(
    ReplicaContext replica, StateCondition condition, AppliedState state, StoredMarks marks, BackgroundReaders readers,
    StateExports exports)
{
    private const int MaxWitnesses = 2 * StateExports.MaxExports;

    private readonly List<(long Index, IActorRef Actor)> _witnesses = [];

    // An earlier incarnation may have exported its state at an entry up to this index. This incarnation's state can differ from
    // that one, so its hash must not confirm the export.
    private long? _replayEnd;

    public void NoteReplayEnd(long lastIndex) => _replayEnd ??= lastIndex;

    /// <summary>Handles a <see cref="EntryKind.Witness"/> entry. All earlier entries have been applied.</summary>
    public StateWitnessed Witness(LogEntry entry, JournalIdentity journal)
    {
        var witness = (WitnessEntry)IntegrityFormat.Decode(entry);
        if (entry.Index > _replayEnd)
        {
            OpenViews(entry.Index, witness.Request, journal);
        }

        return new StateWitnessed(entry.Index, entry.Term, witness.Configuration);
    }

    public void OnWitnessRequest(WitnessRequested requested)
    {
        var index = requested.Request.Index;
        if (_witnesses.Find(witness => witness.Index == index).Actor is { } actor)
        {
            actor.Tell(requested.Request, requested.Client);
        }
        else if (state.LastApplied < index && condition.Fault is null && condition.Isolation is null)
        {
            requested.Client.Tell(new Unavailable($"it has applied entry {state.LastApplied} of {index}"));
        }
        else
        {
            requested.Client.Tell(
                new SnapshotNotFound(condition.Isolation?.Reason ?? $"it has no view of its state at entry {index}"));
        }
    }

    public void Forget(IActorRef ended) => _witnesses.RemoveAll(witness => witness.Actor.Equals(ended));

    public void StopAll() => _witnesses.ForEach(witness => replica.Actor.Stop(witness.Actor));

    private void OpenViews(long index, WitnessState request, JournalIdentity journal)
    {
        Exception? failure = null;
        var view = replica.Settings.AreChecksEnabled ? readers.TakeCanonicalSnapshot(out failure) : null;
        if (failure is not null)
        {
            return;
        }

        if (request.Exporter == replica.Settings.ServerId && !exports.TryExportAt(index, request))
        {
            view?.Dispose();
            return;
        }

        if (_witnesses.Count == MaxWitnesses)
        {
            replica.Actor.Stop(_witnesses[0].Actor);
            _witnesses.RemoveAt(0);
        }

        var report = new WitnessReport(journal, marks.Current.IsCopy, IsDisputed: state.Sessions.Dispute is not null);
        var props = Props.Create(() => new ConfirmationHashActor(view, report)).On(DiskWorkers.Dispatcher);
        _witnesses.Add((index, readers.SpawnNumbered(props, "witness")));
    }
}
