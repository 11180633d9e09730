using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Durable;
using Raft.Actors.StateMachine.Integrity;

namespace Raft.Actors.StateMachine;

/// <summary>Keeps the views by which this replica confirms copies. Each is held by a <see cref="WitnessActor"/>.</summary>
internal sealed partial class StateMachineActor
{
    private const int MaxWitnesses = 2 * MaxExports;

    private readonly List<(long Index, IActorRef Actor)> _witnesses = [];

    // An earlier incarnation may have exported its state at an entry up to this index. This incarnation's state can differ from
    // that one, so its hash must not confirm the export.
    private long? _replayEnd;

    /// <summary>Handles a <see cref="EntryKind.Witness"/> entry. All earlier entries have been applied.</summary>
    private StateWitnessed Witness(LogEntry entry, JournalIdentity journal)
    {
        var witness = (WitnessEntry)IntegrityFormat.Decode(entry);
        if (entry.Index > _replayEnd && CanExport(witness.Request.Selection))
        {
            OpenViews(entry.Index, witness.Request, journal);
        }

        return new StateWitnessed(entry.Index, entry.Term, witness.Configuration);
    }

    private void OpenViews(long index, WitnessState request, JournalIdentity journal)
    {
        bool? isHashable = false;
        var view = settings.AreChecksEnabled ? TakeCanonicalSnapshot(out isHashable, request.Selection) : null;
        if (isHashable is null)
        {
            return;
        }

        if (request.Exporter == settings.ServerId && !TryExportAt(index, request))
        {
            view?.Dispose();
            return;
        }

        if (_witnesses.Count == MaxWitnesses)
        {
            Context.Stop(_witnesses[0].Actor);
            _witnesses.RemoveAt(0);
        }

        var report = new WitnessReport(journal, _marks.IsCopy, IsDisputed: _sessions.Dispute is not null);
        var props = Props.Create(() => new WitnessActor(view, report)).On(DiskWorkers.Dispatcher);
        var actor = Context.Watch(Context.ActorOf(props, $"witness-{++_readersStarted}"));
        _readers.Add(actor);
        _witnesses.Add((index, actor));
    }

    private void OnWitnessRequest(WitnessRequested requested)
    {
        var index = requested.Request.Index;
        if (_witnesses.Find(witness => witness.Index == index).Actor is { } actor)
        {
            actor.Tell(requested.Request, requested.Client);
        }
        else if (_lastApplied < index && _fault is null && _isolation is null)
        {
            requested.Client.Tell(new Unavailable($"it has applied entry {_lastApplied} of {index}"));
        }
        else
        {
            requested.Client.Tell(new SnapshotNotFound(_isolation?.Reason ?? $"it has no view of its state at entry {index}"));
        }
    }
}
