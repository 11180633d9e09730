using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Durable;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine;

/// <summary>Opens views of the state for backups. Each is read by a <see cref="StateExporter"/>.</summary>
internal sealed partial class StateMachineActor
{
    private const string ExporterPrefix = "export-";
    private const int MaxExports = 8;

    private IEnumerable<IActorRef> Exporters =>
        _readers.Where(static reader => reader.Path.Name.StartsWith(ExporterPrefix, StringComparison.Ordinal));

    private void OnExportRequest(ExportRequested export)
    {
        var (request, client) = export;
        var name = $"{ExporterPrefix}{(request as OpenExport)?.Export ?? ((ReadExport)request).Export}";
        var exporter = Context.Child(name);
        var failure = (request, exporter.IsNobody()) switch
        {
            (OpenExport open, true) =>
                FindExportObstacle(open) ?? TryStartExporter(open.Selection, _lastApplied, name, out exporter),
            (_, true) => new SnapshotNotFound("the export has ended: it was idle for a minute, or the server restarted"),
            _ => null,
        };
        if (failure is null)
        {
            exporter.Tell(request, client);
        }
        else
        {
            client.Tell(failure);
        }
    }

    private RaftFailure? FindExportObstacle(OpenExport open)
    {
        if (!CanExport(open.Selection))
        {
            return new InvalidRequest(open.Selection.IsEmpty
                ? "the state machine keeps its state on disk; back it up with its database's own tools"
                : $"the state machine {_stateMachine.GetType()} is not the one that the client expects");
        }

        // An on-disk state that is ahead of the reported entry has not been verified against the log yet.
        return _fault is not null || IsStateUnavailable ? new Unavailable(_isolation?.Reason ?? "it has no trusted state")
            : _reported.Index != _lastApplied || _lastApplied < open.Verified.CommitIndex || _lastAppliedTerm < open.Verified.Term
                ? new Unavailable($"it has applied entry {_reported.Index} of {open.Verified.CommitIndex}")
            : Exporters.Count() >= MaxExports ? new Unavailable($"it already serves {MaxExports} backups")
            : null;
    }

    private bool CanExport(ReadOnlyMemory<byte> selection) => selection.IsEmpty ? _disk is null : _stateMachine is IBackupSource;

    private IStateMachineSnapshot TakeView(ReadOnlyMemory<byte> selection) => selection.IsEmpty
        ? _stateMachine.TakeSnapshot()
        : ((IBackupSource)_stateMachine).TakeBackup(selection, _lastApplied, _sessions.Time);

    /// <summary>Opens an export at a witness entry. If that fails, the client's <see cref="OpenExport"/> learns why.</summary>
    private bool TryExportAt(long index, WitnessState request)
    {
        var name = $"{ExporterPrefix}{request.Export}";
        return Context.Child(name).IsNobody() && Exporters.Count() < MaxExports
            && TryStartExporter(request.Selection, index, name, out _) is null;
    }

    private RaftFailure? TryStartExporter(ReadOnlyMemory<byte> selection, long index, string name, out IActorRef exporter)
    {
        Commit();
        IStateMachineSnapshot view;
        try
        {
            view = TakeView(selection);
        }
        catch (Exception exception)
        {
            exporter = ActorRefs.Nobody;
            return ToQueryFailure(exception, Self);
        }

        var first = new ExportChunk(index, _version, default, 0, IsLast: false)
        {
            StateMachine = StateMachineName,
            LogTime = _sessions.Time,
        };
        var chunkBytes = settings.Replication.MaxBytesPerMessage;
        var props = Props.Create(() => new StateExporter(view, first, chunkBytes)).On(DiskWorkers.Dispatcher);
        _readers.Add(exporter = Context.Watch(Context.ActorOf(props, name)));
        return null;
    }
}
