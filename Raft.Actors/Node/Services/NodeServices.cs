using Raft.Actors.Node.Consensus;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Archive;
using Raft.Actors.Node.Services.Clocks;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Faults;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.Node.Services.Repair;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Node.Services.Stopping;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Scrubbing;
using Raft.Actors.Storage.Segments;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Services;

/// <summary>
/// Constructs what a server runs beside Raft in every role, routes its messages, and runs its steps. Each service has a folder
/// (docs/internals/source-layout.md, Services). The node calls the steps in a fixed order, which is part of the design.
/// </summary>
internal sealed class NodeServices
{
    private readonly NodeComponents _node;
    private readonly ReplicaPolicy _replica;
    private readonly ServiceEnvironment _environment;
    private readonly InitTracker _init;
    private readonly ExportRequests _exports;
    private readonly VersionQueries _versions;
    private readonly IntegrityReports _integrityReports;
    private readonly StorageRepair _storageRepair;
    private readonly Erasure _erasure;
    private readonly DiskMonitor _disk;
    private readonly UnrecordedTime _unrecordedTime = new();
    private readonly NodeStatusReporter _reports;

    public NodeServices(NodeComponents node, ReplicaPolicy replica, ServiceEnvironment environment)
    {
        _node = node;
        _replica = replica;
        _environment = environment;
        var (state, output, machine, snapshots) = (node.State, node.Output, node.Machine, node.Snapshots);
        var (integrity, disk) = (replica.Integrity, replica.Disk);
        _init = new InitTracker(state, output, environment.Init);
        _exports = new ExportRequests(state, output, replica.Replay);
        Restores = new RestoreRequests(state, output, machine, snapshots, node.LeadershipTransfer, disk);
        _versions = new VersionQueries(state, output, machine, replica.Version);
        _integrityReports = new IntegrityReports(state, output, machine, integrity);
        Faults = new StateMachineFaultHandler(state, output, machine, integrity, node.Termination, environment.PreviousFailure);
        ReceivedState = new ReceivedState(
            state, output, machine, integrity, Faults, snapshots, node.Membership, replica.Version, disk);
        _storageRepair = new StorageRepair(state, output, machine, node.Retained, snapshots, node.Compaction);
        Archive = new ArchiveSource(state, output, machine, disk, environment.Init);
        _erasure = new Erasure(
            state, output, machine, integrity, node.Retained, snapshots, node.Compaction, Archive, environment.Files,
            environment.FindSegmentJournal);
        _disk = new DiskMonitor(
            state, output, machine, snapshots, disk, environment.UsesDatabase, environment.FindSegmentJournal);
        EarlySnapshots = new EarlySnapshots(state, output, machine, snapshots, disk, environment.EarlySnapshots);
        Health = new LocalHealth(
            state, node.Bootstrapper, machine, new StateMachineMonitor(state, machine, replica.Lag), integrity, replica.Replay,
            replica.Version, new ReleaseReadiness(state, output, machine), disk, snapshots, node.Adoption);
        Stop = new StopRecorder(state, output, machine, snapshots, Health, replica.Replay, disk);
        _reports = new NodeStatusReporter(
            state, machine, Health, node.Retained, node.Proposals, node.Links, replica.Version, disk, _init);
    }

    public LocalHealth Health { get; }

    public StateMachineFaultHandler Faults { get; }

    public ReceivedState ReceivedState { get; }

    public RestoreRequests Restores { get; }

    public ArchiveSource Archive { get; }

    public EarlySnapshots EarlySnapshots { get; }

    public StopRecorder Stop { get; }

    /// <summary>The leader's half of the services; null unless this server is the leader.</summary>
    public LeaderServices? Leader { get; private set; }

    public RaftStatus Status => _reports.Status(Leader);

    public ConfigurationInfo ConfigurationInfo => _reports.ConfigurationInfo(Leader);

    private GroupPhase Phase => PhaseRules.PhaseOf(_node.State.Configuration, _node.Machine.Applied.Restore);

    public void OnRecovered()
    {
        _init.OnRecovered();
        _storageRepair.Start();
    }

    /// <summary>Creates the leader's half of the services, and the role that asks them.</summary>
    public LeaderRole CreateLeader()
    {
        Archive.OnElected();
        Leader = new LeaderServices(_node, _replica, Health, Restores, _unrecordedTime.Measure(_node.State));
        return Leader.Role;
    }

    public void StartLeader()
    {
        _init.OnElected();
        Leader!.Start();
    }

    public void StopLeader()
    {
        Leader!.Stop();
        Leader = null;
    }

    /// <summary>Handles or refuses a request that any server can serve. Returns false if it concerns no service.</summary>
    public bool TryHandle(IRaftRequest request)
    {
        var output = _node.Output;
        switch (request)
        {
            case Read or ReadChanges or OpenExport when PhaseRules.FindRefusal(Phase, GroupAction.Read) is { } waits:
                output.Reply(new Unavailable(waits));
                return true;
            case OpenExport or ReadExport:
                _exports.OnRequest(request);
                return true;
            case EraseDeleted erase:
                _erasure.OnRequest(erase);
                return true;
            case CheckRestore check:
                Restores.OnCheck(check, _environment.MeasureDisk());
                return true;
            case PrepareRestore prepare:
                output.TellStateMachine(new PreparationRequested(prepare.RestoreId, output.Sender));
                return true;
            case ReadWitness witness:
                output.TellStateMachine(new WitnessRequested(witness, output.Sender));
                return true;
            case WakeArchiver wake when Leader is not null:
                Archive.OnWake(wake);
                output.Reply(Status);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Passes a message to its service. Returns false if it is for none.</summary>
    public bool TryDispatch(object message)
    {
        switch (message)
        {
            // Archive
            case ReadAppliedEntries read:
                Archive.OnRead(read, Leader?.UnconfirmedFor ?? TimeSpan.Zero, Leader?.ClockOffset);
                break;
            case StateErased erased:
                _erasure.OnStateErased(erased);
                break;
            case SegmentSealed segment:
                _erasure.OnSealed(segment.LastSequenceNr ?? 0);
                break;

            // Disk
            case DiskReserveRuleFound found:
                _node.Machine.OnDiskReserveRuleFound(found);
                break;

            // Faults
            case NodeTick.Retry:
                Faults.OnRetry();
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_node.Output.StateMachine):
                Faults.RestartNode("its state machine actor was stopped");
                break;

            // Integrity
            case IIntegrityReport report:
                OnIntegrityReport(report);
                break;
            case StateDamagedException damage:
                _node.Output.TellStateMachine(damage);
                break;
            case JournalQuarantined:
                _replica.Integrity.OnJournalQuarantined();
                break;

            // Releases
            case VersionSupported supported:
                _versions.OnReported(supported.Version);
                break;
            case DataChecked result:
                Health.Release.OnChecked(result);
                break;

            // Repair
            case ChunksStored stored:
                ReceivedState.OnChunksStored(stored);
                break;
            case StateChunk chunk:
                ReceivedState.OnStateChunk(chunk);
                break;
            case EntryUnreadable unreadable:
                OnEntryUnreadable(unreadable);
                break;
            case SnapshotUnreadable unreadable:
                _storageRepair.OnSnapshotUnreadable(unreadable);
                break;
            case SegmentDamaged damaged:
                _storageRepair.OnSegmentDamaged(damaged);
                break;
            case NodeTick.Scrub:
                _storageRepair.OnScrubDue();
                break;
            case ScrubEnded ended:
                _storageRepair.OnScrubEnded(ended);
                OnIntegrityReport(new BackgroundCheckEnded(BackgroundCheck.StorageScrub, ended.Failure));
                break;

            // Restore
            case ReplacementChecked result:
                Restores.OnReplacementChecked(result, Leader?.Role.Admission);
                break;

            // These belong to a leadership that has ended.
            case CommandDue or ProposalsEvaluated or DrainEffects:
                break;
            default:
                return false;
        }

        return true;
    }

    public void OnStateMachineCreated(StateMachineCreated created)
    {
        _replica.Replay.LastStop = created.LastStop;
        if (created.HasTransactions)
        {
            Health.Release.RequireCheck();
        }

        PublishIntegrity();
    }

    /// <summary>Ends the work that needs the state, which is damaged or has diverged.</summary>
    public void BeginIsolation(StateIsolated isolated)
    {
        _integrityReports.OnIsolated(isolated);
        _node.Snapshots.Abandon("the state is isolated");
        Leader?.Role.SnapshotTransfers.AbortAll();
        Leader?.Checks.OnProbed(new HashingProbed(null));
    }

    /// <summary>Publishes the isolation, once the node has refused the waiting requests.</summary>
    public void CompleteIsolation(StateIsolated isolated)
    {
        _integrityReports.ClearOutvotedMarkIfObsolete(isolated);
        PublishIntegrity();
    }

    public void PublishIntegrity() => _integrityReports.Publish(Leader?.Role.Followers);

    /// <summary>Sees newly committed entries before the state machine does.</summary>
    /// <returns>False if they forced the node to restart.</returns>
    public bool OnCommitted(long previousCommitIndex, ref ImmutableArray<PendingReply> replies)
    {
        if (!Faults.OnSkipsCommitted(previousCommitIndex, ref replies))
        {
            return false;
        }

        _init.RememberGroup();
        return true;
    }

    /// <summary>Follows up on the disk. It precedes the steps of <c>Settle</c> that write to it.</summary>
    public void CheckStorage()
    {
        _disk.MeasureIfDue();
        _storageRepair.RepairIfDue();
        if (_storageRepair.Damage != _replica.Integrity.StorageDamage)
        {
            _replica.Integrity.OnStorageChanged(_storageRepair.Damage);
            PublishIntegrity();
        }
    }

    /// <summary>Follows up on the state machine. It comes after Raft's steps, because it may restart the node.</summary>
    public void CheckStateMachine()
    {
        _versions.QueryIfUnsupported();
        Health.Release.BeginCheckIfCaughtUp(_replica.Lag.IsMeasured);
        Health.Release.ReportAdmissionIfDue();
        _integrityReports.IsolateIfDamaged();
        Faults.RebuildIfSkipped();
    }

    /// <summary>Runs the last steps of <c>Settle</c>, which a stopping node needs too.</summary>
    public void OnSettled()
    {
        _unrecordedTime.Observe(_node.State);
        Stop.RecordIfDeferred();
    }

    private void OnIntegrityReport(IIntegrityReport report)
    {
        _integrityReports.OnReport(report, Leader?.Checks);
        PublishIntegrity();
    }

    /// <summary>
    /// Replaces an unreadable entry with a snapshot. If the state lacks the entry, the node restarts, which either reads the
    /// journal again or repairs it from the peers.
    /// </summary>
    private void OnEntryUnreadable(EntryUnreadable unreadable)
    {
        var (state, machine) = (_node.State, _node.Machine);
        if (unreadable.Index <= state.Log.BaseIndex)
        {
            // The read has lost a race against compaction.
            return;
        }

        if (machine.HasState && unreadable.Index <= machine.LastApplied && state.Settings.Snapshots.IsEnabled)
        {
            _storageRepair.OnEntryUnreadable(unreadable);
        }
        else
        {
            Faults.RestartNode($"entry {unreadable.Index} cannot be read from its journal: {unreadable.Reason}");
        }
    }
}
