using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Querying;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Exporting;

/// <summary>Opens views of the state for backups. Each is read by a <see cref="StateExporter"/>.</summary>
internal sealed class StateExports(
    ReplicaContext replica, StateCondition condition, AppliedState state, BackgroundReaders readers)
{
    public const int MaxExports = 8;

    private const string ExporterPrefix = "export-";

    private IEnumerable<IActorRef> Exporters =>
        readers.Named(ExporterPrefix);

    public void OnExportRequest(ExportRequested export)
    {
        var (request, client) = export;
        var name = $"{ExporterPrefix}{(request as OpenExport)?.Export ?? ((ReadExport)request).Export}";
        var exporter = replica.Actor.Child(name);
        var failure = (request, exporter.IsNobody()) switch
        {
            (OpenExport open, true) =>
                FindExportObstacle(open) ?? TryStartExporter(open.IncludesSessions, state.LastApplied, name, out exporter),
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

    /// <summary>Opens an export at a witness entry. If that fails, the client's <see cref="OpenExport"/> learns why.</summary>
    public bool TryExportAt(long index, WitnessState request)
    {
        var name = $"{ExporterPrefix}{request.Export}";
        return replica.Actor.Child(name).IsNobody() && Exporters.Count() < MaxExports
            && TryStartExporter(request.IncludesSessions, index, name, out _) is null;
    }

    public void StopAll() => Exporters.ToList().ForEach(replica.Actor.Stop);

    private Unavailable? FindExportObstacle(OpenExport open)
    {
        // An on-disk state that is ahead of the reported entry has not been verified against the log yet.
        if (condition.Fault is not null || condition.IsUnavailable)
        {
            return new Unavailable(condition.Isolation?.Reason ?? "it has no trusted state");
        }

        if (state.Reported.Index != state.LastApplied || state.LastApplied < open.Verified.CommitIndex
            || state.LastAppliedTerm < open.Verified.Term)
        {
            return new Unavailable($"it has applied entry {state.Reported.Index} of {open.Verified.CommitIndex}");
        }

        if (Exporters.Count() >= MaxExports)
        {
            return new Unavailable($"it already serves {MaxExports} backups");
        }

        return null;
    }

    private RaftFailure? TryStartExporter(bool includesSessions, long index, string name, out IActorRef exporter)
    {
        if (includesSessions && !state.Replacement.IsIntact)
        {
            exporter = ActorRefs.Nobody;
            return new SnapshotNotFound("it has lost the upload of a restore that is in progress");
        }

        state.Commit();
        IStateMachineSnapshot view;
        try
        {
            view = state.Trials.TakeView();
            view = includesSessions ? new ReplicaImage(state, view) : view;
        }
        catch (Exception exception)
        {
            exporter = ActorRefs.Nobody;
            return QueryRunner.ToQueryFailure(exception, replica.Self);
        }

        var first = new ExportChunk(index, state.Version, default, 0, IsLast: false)
        {
            StateMachine = state.StateMachineName,
            LogTime = state.Sessions.Time,
            Level = state.Level,
        };
        var chunkBytes = replica.Settings.Replication.MaxBytesPerMessage;
        var props = Props.Create(() => new StateExporter(view, first, chunkBytes)).On(DiskWorkers.Dispatcher);
        exporter = readers.Spawn(props, name);
        return null;
    }
}
