using Raft.Actors.Dispatch;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Node.StateMachine;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>
/// Serves snapshot exports. Each exported snapshot has its own reader actor, and stays in the store while that reader is
/// active.
/// </summary>
internal sealed class SnapshotExporter(NodeState state, Outbox outbox, RetainedSnapshots retained, StateMachineProxy machine)
{
    private readonly SortedDictionary<long, IActorRef> _readers = [];
    private long _started;

    /// <summary>The numbers of the snapshots being exported.</summary>
    public IEnumerable<long> Numbers => _readers.Keys;

    /// <summary>Routes a request for a snapshot chunk to that snapshot's reader, starting one if necessary.</summary>
    public void Read(ReadSnapshot request)
    {
        if (state.Settings.Kind != GroupKind.Ordinary)
        {
            outbox.Reply(new SnapshotNotFound(
                $"'{state.Settings.Group}' is a partitioned state, and its snapshot contains only the partition map, not the "
                + "data. Use 'raftctl backup' (docs/operations/backup.md)"));
            return;
        }

        if (machine.Integrity.IsolationReason is { } isolated)
        {
            outbox.Reply(new SnapshotNotFound($"this server's snapshots are not trusted: {isolated}"));
            return;
        }

        var snapshot = request.Number == 0
            ? retained.Newest
            : retained.All.FirstOrDefault(candidate => candidate.Number == request.Number);
        var number = snapshot?.Number ?? request.Number;
        if (!_readers.TryGetValue(number, out var reader))
        {
            if (snapshot is null)
            {
                var reason = number == 0 ? "this server has no snapshot yet" : $"this server no longer has snapshot {number}";
                outbox.Reply(new SnapshotNotFound(reason));
                return;
            }

            if (Checkpoint.Is(snapshot.Content))
            {
                outbox.Reply(new SnapshotNotFound(
                    "the state machine keeps its state on disk, so snapshots do not contain it; use 'raftctl backup' for "
                    + "entities, or else the state machine's own backup mechanism"));
                return;
            }

            var (store, keys, maxChunk) = (retained.Store, retained.Keys, state.Settings.Replication.MaxBytesPerMessage);
            var props = Props.Create(() => new SnapshotReader(snapshot, store, keys, maxChunk));
            reader = outbox.Spawn(props.On(state.Settings.StateMachineDispatcher), $"export-{number}-{++_started}");
            _readers.Add(number, reader);
        }

        reader.Tell(request, outbox.Sender);
    }

    /// <summary>Removes a reader that has stopped.</summary>
    public void OnReaderStopped(ReadingEnded ended) => _readers.Remove(ended.Number);
}
