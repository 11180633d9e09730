using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.Partitions.Planning;

namespace Raft.Partitions.Serving;

/// <summary>
/// Places and balances partitions while this server leads the Raft group of the partition map. In each round it polls all
/// replicas, and starts the next bootstraps, replica moves and leadership transfers that are needed. A failed step is planned
/// again in a later round.
/// </summary>
internal sealed class PlannerActor(ServerEnvironment environment) : MapActor(environment.Groups)
{
    private const int MaxTransfersPerRound = 16;
    private const int BootstrapTimeoutRounds = 30;

    private readonly IActorRef _mover = Context.ActorOf(Props.Create(() => new MoverActor(environment)), "mover");
    private readonly List<ResponseRef> _statusRequests = [];
    private readonly HashSet<Job> _runningJobs = [];

    // The time since which each partition has been waiting to be bootstrapped or retired.
    private Dictionary<(int Id, long Changed), TimeSpan> _waiting = [];
    private Survey? _survey;
    private ReleasePlan _releases = new();
    private bool _isLeader;
    private TimeSpan _noTransfersUntil;
    private int _lastChanged;

    private enum Round
    {
        End,
        Plan,
    }

    private PartitionSettings Settings => environment.Settings;

    protected override void PreStart() => BeginRound();

    protected override void PostStop() => CloseRequests();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReplyReceived { Request: int partition, Response: RaftStatus status }:
                _survey?.Record(partition, status);
                _isLeader |= partition == Partition.MapId && status.Role == RaftRole.Leader
                    && status.ServerId.Value == environment.Self;
                break;
            case ReplyReceived { Request: int }:
                // A replica that is starting or stopping counts as unresponsive.
                break;
            case Round.End:
                EndRound();
                break;
            default:
                base.OnReceive(message);
                break;
        }
    }

    protected override void OnResult(object step, object result)
    {
        switch (step, result)
        {
            case (Round.Plan, _):
                Plan(_survey ??= new Survey(Now));
                BeginRound();
                break;
            case (Placing placing, _):
                PlaceNew(placing.Survey, placing.Job);
                break;
            case (Opening opening, _):
                Change(opening.Confirmation, new LastStep(opening.Job));
                break;
            case (Finishing finishing, StepResult { IsDone: true }):
                Change(finishing.Confirmation, new LastStep(finishing.Job));
                break;
            case (Finishing finishing, _):
                Fail(finishing.Job, $"partition {finishing.Job.Partition} rejected {nameof(ConcludeMove)}");
                break;
            case (ReadingMembers reading, Members members):
                // Read the partition map again. If the partition's entry is unchanged, that entry and the Raft configuration
                // just read were both current at the same moment.
                Refresh(new RereadingMap(reading.Job, reading.Survey, reading.Partition, members));
                break;
            case (RereadingMap rereading, _):
                ChangeMembers(rereading.Survey, rereading.Partition, rereading.Members, rereading.Job);
                break;
            case (ReadingSchemas reading, ReadResult read)
                when PartitionJson.TryRead<PartitionSchemas>(read.Result) is { } schemas:
                _releases.Record(reading.Job.Partition, schemas);
                _runningJobs.Remove(reading.Job);
                break;
            case (Requesting requesting, RaftFailure failure):
                Fail(requesting.Job, $"partition {requesting.Partition}: {failure.Message}");
                break;
            default:
                _runningJobs.Remove(((JobStep)step).Job);
                break;
        }
    }

    protected override void OnFailure(object step, string reason)
    {
        if (step is JobStep failed)
        {
            Fail(failed.Job, reason);
        }
        else
        {
            BeginRound();
        }
    }

    private void BeginRound()
    {
        var replicas = _survey is null ? [] : Survey.ReplicasOf(Map);
        foreach (var (partition, address) in replicas.Append((Partition.MapId, environment.Address)).Distinct())
        {
            _statusRequests.Add(new ResponseRef(Self, partition, ReplyPath));
            Groups.Resolve(partition, address).Tell(new GetStatus(), _statusRequests[^1]);
        }

        _isLeader = false;
        Timers.StartSingleTimer(Round.End, Round.End, Settings.Interval);
    }

    private void EndRound()
    {
        CloseRequests();
        if (!_isLeader)
        {
            _survey = null;
            _releases = new ReleasePlan();
            _waiting = [];
            BeginRound();
            return;
        }

        _survey?.EndRound(Map, Now);
        Refresh(Round.Plan);
    }

    private void CloseRequests()
    {
        _statusRequests.ForEach(static request => request.Close());
        _statusRequests.Clear();
    }

    private void Plan(Survey survey)
    {
        if (Map.IsRebuilding || Map is { IsRecovered: true, Owners.IsEmpty: false })
        {
            return;
        }

        if (TryBegin("placing new partitions", Partition.MapId) is { } placing)
        {
            PlaceNew(survey, placing);
        }

        ReviewReleases(survey);
        BootstrapAndRetire(survey);
        if (TryBegin("moving a replica", Partition.MapId) is { } moving)
        {
            MoveReplica(survey, moving);
        }

        BalanceLeaders(survey);
        FinishCancelledMoves(survey);
        if (Map.Reshaping is not null || Map.Move is not null)
        {
            _mover.Tell(new ReshapingDue());
        }
    }

    /// <summary>
    /// Registers and returns a new job; returns null if a job with the same name and partition is already running.
    /// </summary>
    private Job? TryBegin(string name, int partition) =>
        new Job(name, partition) is var job && _runningJobs.Add(job) ? job : null;

    private void Fail(Job job, string reason)
    {
        Log.Info("{Group}: postponed {Job}: {Reason}", Name, job.Name, reason);
        _runningJobs.Remove(job);
    }

    private void PlaceNew(Survey survey, Job job)
    {
        if (Map.Owners.IsEmpty)
        {
            Change(new InitializeMap(environment.Partitions) { IsFixed = environment.IsFixed }, new LastStep(job));
        }
        else if (Map.Partitions.FirstOrDefault(one => one.Replicas.IsEmpty && !Map.IsUnused(one.Id)) is { } partition
            && new ReplicaPlan(Map, survey, Settings).PlanInitialPlacement(partition) is { } placement)
        {
            ProposePlacement(placement, new Placing(job, survey));
        }
        else
        {
            _runningJobs.Remove(job);
        }
    }

    private void ProposePlacement(Placement placement, JobStep next)
    {
        var (partition, servers, reason) = placement;
        Log.Info(
            "Chose servers for {Partition}: {Servers}, because {Reason}",
            Partition.GroupOf(Name, partition.Id), string.Join(", ", servers), reason);
        Change(new WantReplicas(partition.Id, partition.Changed, servers), next);
    }

    private void ReviewReleases(Survey survey)
    {
        var change = _releases.Next(Map, survey, environment.Settings.Replicas);
        if (change is not null && TryBegin("recording a release", Partition.MapId) is { } recording)
        {
            Change(change, new LastStep(recording));
        }

        foreach (var leader in _releases.ListOutdated(Map, survey))
        {
            if (Map.FindServer(leader.Server) is { } server && TryBegin("reading schemas", leader.Partition) is { } job)
            {
                // A linearizable read would wake a quiescent partition. The digest shows whether the result is current.
                var read = new Read(PartitionJson.Write<PartitionQuery>(new ReadSchemas()), ReadConsistency.Stale);
                AskOnce(leader.Partition, server.Address, read, new ReadingSchemas(job));
            }
        }
    }

    private void BootstrapAndRetire(Survey survey)
    {
        _waiting = Map.Partitions.Where(one => Map.IsUnused(one.Id) || one is { IsBootstrapped: false, Replicas.IsEmpty: false })
            .Select(static one => (one.Id, one.Changed))
            .ToDictionary(static key => key, key => _waiting.GetValueOrDefault(key, Now));
        foreach (var ((id, changed), since) in _waiting)
        {
            if (Map.IsUnused(id))
            {
                if (Now - since >= Settings.RetireAfter && TryBegin("retiring", id) is { } job)
                {
                    Change(new RetirePartition(id, changed), new LastStep(job));
                }
            }
            else if (survey.LeaderOf(id) is not null)
            {
                var open = OpenPartition.Of(Map, Map.Find(id)!);
                if (TryBegin("bootstrapping", id) is { } job)
                {
                    Command(id, open, new Opening(job, new ConfirmBootstrap(id, changed)));
                }
            }
            else if (Now - since >= BootstrapTimeoutRounds * Settings.Interval)
            {
                Log.Warning("{Partition} failed to bootstrap; replacing it with a new partition", Partition.GroupOf(Name, id));
                if (TryBegin("bootstrapping", id) is { } job)
                {
                    Change(new RestartBootstrap(id, changed), new LastStep(job));
                }
            }
        }
    }

    // Makes one membership change at a time. Partitions are served round-robin, so that a stuck one does not block the
    // others.
    private void MoveReplica(Survey survey, Job job)
    {
        var plan = new ReplicaPlan(Map, survey, Settings);
        if (plan.Next() is { } placement)
        {
            ProposePlacement(placement, new LastStep(job));
        }
        else if (Map.Partitions.Where(CanProceed).MinBy(one => (!HasCatchingUpReplica(one), one.Id <= _lastChanged, one.Id))
            is { } partition)
        {
            _lastChanged = partition.Id;
            Query(partition.Id, new ReadMembers(), new ReadingMembers(job, survey, partition));
        }
        else
        {
            _runningJobs.Remove(job);
        }

        // A partition keeps its round-robin turn while its new replica is catching up, because the catch-up already uses the
        // available bandwidth.
        bool HasCatchingUpReplica(Partition candidate) => survey.LeaderOf(candidate.Id)!.HasCatchingUpReplica;

        bool CanProceed(Partition candidate) => candidate is { IsBootstrapped: true, IsRecovering: false }
            && survey.LeaderOf(candidate.Id) is { } leader
            && plan.NextMembershipChange(candidate, Members.Of(0, leader.Status.Configuration)) switch
            {
                null => candidate.Replicas.Length > candidate.Wanted.Length,
                RemoveServer remove => !IsKeptForDispute(survey, candidate.Id, remove.Server),
                AddVoter add => survey.IsRunning(candidate.Id, add.Server.Value),
                _ => true,
            };
    }

    private void ChangeMembers(Survey survey, Partition partition, Members members, Job job)
    {
        if (Map.Find(partition.Id)?.Changed != partition.Changed)
        {
            _runningJobs.Remove(job);
            return;
        }

        switch (new ReplicaPlan(Map, survey, Settings).NextMembershipChange(partition, members))
        {
            case null:
                Change(new ConfirmReplicas(partition.Id, partition.Changed), new LastStep(job));
                break;
            case RemoveServer remove when IsKeptForDispute(survey, partition.Id, remove.Server):
                _runningJobs.Remove(job);
                break;
            case RemoveServer remove when survey.LeaderOf(partition.Id)?.Server == remove.Server.Value:
                // Transfer leadership first. If a leader removed itself, its clients would have to wait for an election.
                var target = partition.Wanted.MaxBy(server => survey.CouldLead(partition.Id, server))!;
                Request(partition.Id, new TransferLeadership(new ServerId(target)), job);
                break;
            case var step:
                Request(partition.Id, step, job);
                break;
        }
    }

    // A removed replica is deleted, and while no state has a majority, it may be the only correct one. An operator can still
    // give it up, by removing its server.
    private bool IsKeptForDispute(Survey survey, int partition, ServerId server) =>
        survey.LeaderOf(partition)?.Status.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority
        && Map.FindServer(server.Value) is { IsMember: true };

    private void FinishCancelledMoves(Survey survey)
    {
        foreach (var partition in Map.Partitions)
        {
            if (partition.UnfinishedMove is { IsCommitted: { } isCommitted } move
                && !Map.AwaitsTarget(partition.Id)
                && survey.LeaderOf(partition.Id) is not null
                && TryBegin("finishing a cancelled move", partition.Id) is { } job)
            {
                var confirmation = new FinishMove(partition.Id, move.Id);
                Command(partition.Id, new ConcludeMove(move.Id, isCommitted), new Finishing(job, confirmation));
            }
        }
    }

    private void BalanceLeaders(Survey survey)
    {
        if (Now < _noTransfersUntil)
        {
            return;
        }

        foreach (var (id, from, to, reason) in LeaderPlan.Of(Map, survey, Settings.MinLeadership).Take(MaxTransfersPerRound))
        {
            // Pause further transfers, because the next polling rounds may still report the old leaders.
            _noTransfersUntil = Now + (2.5 * Settings.Interval);
            survey.RecordTransfer(id);
            Log.Info(
                "{Partition}: asked {Leader} to transfer leadership to {Target}: {Reason}",
                Partition.GroupOf(Name, id), from, to, reason);
            if (TryBegin("a leadership transfer", id) is { } job)
            {
                Request(id, new TransferLeadership(new ServerId(to)), job);
            }
        }
    }

    // Sends a request once, to the partition's last observed leader. A RaftClient would retry a refused request, which would
    // be stale by then.
    private void Request(int partition, IRaftRequest request, Job job)
    {
        if (_survey?.LeaderOf(partition) is not { } leader || Map.FindServer(leader.Server) is not { } server)
        {
            Fail(job, $"partition {partition} has no leader");
            return;
        }

        AskOnce(partition, server.Address, request, new Requesting(job, partition));
    }

    /// <summary>A task with several steps. Only one job with the same name and partition runs at a time.</summary>
    private sealed record Job(string Name, int Partition);

    private abstract record JobStep(Job Job);

    private sealed record LastStep(Job Job) : JobStep(Job);

    private sealed record Placing(Job Job, Survey Survey) : JobStep(Job);

    private sealed record Opening(Job Job, ConfirmBootstrap Confirmation) : JobStep(Job);

    private sealed record Finishing(Job Job, FinishMove Confirmation) : JobStep(Job);

    private sealed record ReadingMembers(Job Job, Survey Survey, Partition Partition) : JobStep(Job);

    private sealed record RereadingMap(Job Job, Survey Survey, Partition Partition, Members Members) : JobStep(Job);

    private sealed record ReadingSchemas(Job Job) : JobStep(Job);

    private sealed record Requesting(Job Job, int Partition) : JobStep(Job);
}
