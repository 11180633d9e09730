using Raft.Actors.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;
using Raft.TestKit.Partitioned;
using Raft.TestKit.World;

namespace Raft.Simulation.Partitioned;

/// <summary>
/// Injects faults and frequent operator actions into a partitioned group. Some faults target the leaders of the partitions
/// between which key slots are currently being moved.
/// </summary>
internal sealed class PartitionNemesis
{
    private readonly PartitionedState _state;
    private readonly PartitionRules _rules;
    private readonly SeededRandom _random;
    private readonly Action<object, Action<object>> _ask;
    private bool _hasLostDisk;
    private bool _hasRemoved;

    public PartitionNemesis(PartitionedState state, PartitionRules rules)
    {
        _rules = rules;
        (_state, _random, _ask) = (state, SeededRandom.Stream(state.World.Seed, "nemesis"), state.StartClient());
        Repeat(_random.Pick(3, 8, 20), () => InjectFault(AnyProcess()));
        Repeat(1, Reshape);
        Repeat(_random.Pick(4, 15), ChangeServers);
        var targetLeaderRate = _random.Pick(0, 0.1, 0.3);
        var outageRate = _random.Pick(0, 0.05, 0.2);
        rules.OnMoveChanged = move => ScheduleAfter(0.03, () =>
        {
            if (_random.Chance(targetLeaderRate)
                && state.LeaderOf(_random.Pick(Partition.MapId, move.From, move.To)) is { } leader)
            {
                InjectFault(state.Processes.Find(process => process.Id == leader.Id)!);
            }
            else if (_random.Chance(outageRate))
            {
                StartOutage(_random.Pick(move.From, move.To));
            }
            else if (_random.Chance(outageRate))
            {
                SendMapCommand(new CancelReshaping());
            }
        });
    }

    public bool IsStopped { get; set; }

    public void SendMapCommand(MapCommand command) => Request(new Apply(PartitionJson.Write(command)));

    private void Request(IRaftRequest request) => _ask(new ClientRequest(request, TimeSpan.FromSeconds(2)), static _ => { });

    private SimulatedProcess AnyProcess() => _state.Processes[_random.Next(_state.Processes.Count)];

    private void ScheduleAfter(double seconds, Action action) =>
        _state.World.Schedule(_random.Around(TimeSpan.FromSeconds(seconds)), null, () =>
        {
            if (!IsStopped)
            {
                action();
            }
        });

    private void Repeat(double seconds, Action action) => ScheduleAfter(seconds, () =>
    {
        action();
        Repeat(seconds, action);
    });

    private void Reshape()
    {
        int[] ids = [.. _state.Map.Owners.Distinct()];
        if (_random.Chance(0.05))
        {
            SendMapCommand(new CancelReshaping());
        }
        else if (ids.Length > 0 && _state.Map.Reshaping is null)
        {
            var id = _random.Pick<int>(ids);
            SendMapCommand(ids.Length <= _random.Pick(1, 2)
                ? new SplitPartition(id)
                : new MergePartitions(id, _random.Pick<int>([.. ids.Except([id])])));
        }
    }

    private void ChangeServers()
    {
        var process = AnyProcess();
        if (_state.Map.FindServer(process.Id.Value) is not { IsMember: true })
        {
            _rules.Count("add a server");
            Request(new AddVoter(process.Id, process.Address));
        }
        else if (!_hasRemoved && _state.InitialConfiguration.Servers.Length > 3 && _random.Chance(0.3))
        {
            _hasRemoved = true;
            _rules.Count("remove a server");
            Request(new RemoveServer(process.Id) { Force = true });
        }
        else
        {
            _rules.Count("empty a server");
            SendMapCommand(new SetUse(process.Id.Value, _random.Pick(ServerUse.None, ServerUse.None, ServerUse.NoLeaders)));
            ScheduleAfter(5, () => SendMapCommand(new SetUse(process.Id.Value, ServerUse.Full)));
        }
    }

    private void InjectFault(SimulatedProcess process)
    {
        var fault = _random.Pick(
            "crash", "crash", "cut", "cut", "pause", "late planner", "power failure", "disk loss", "full disks");
        switch (fault)
        {
            case "crash":
                process.Kill();
                ScheduleAfter(3, process.StartProcess);
                break;
            case "cut":
                Cut(process);
                break;
            case "pause" or "late planner":
                process.Pause(_random.Around(TimeSpan.FromSeconds(3)), withNodes: fault == "pause");
                break;
            case "power failure":
                _state.Processes.ForEach(static target => target.Kill());
                _state.Processes.ForEach(target => ScheduleAfter(0.5, target.StartProcess));
                break;
            case "full disks":
                // Equal disks become full together.
                var share = _random.Pick(1, 0.5);
                var full = _state.Processes.FindAll(other => other == process || _random.Chance(share));
                full.ForEach(static target => target.IsDiskFull = true);
                ScheduleAfter(5, () => full.ForEach(static target => target.IsDiskFull = false));
                break;

            // A group of three cannot survive two lost disks.
            case "disk loss" when !_hasLostDisk && !_state.Map.Owners.IsEmpty:
                _hasLostDisk = true;
                process.LoseDisk();
                ScheduleAfter(3, process.StartProcess);
                break;
            default:
                return;
        }

        _rules.Count(fault);
    }

    /// <summary>Takes the quorum of one partition away for a while. The operator then cancels the split or merge.</summary>
    private void StartOutage(int partition)
    {
        _rules.Count("partition outage");
        _state.SetOutage(partition, isDown: true);
        ScheduleAfter(1, () => SendMapCommand(new CancelReshaping()));
        _state.World.Schedule(_random.Around(TimeSpan.FromSeconds(8)), null, () => _state.SetOutage(partition, isDown: false));
    }

    private void Cut(SimulatedProcess process)
    {
        var share = _random.Pick(1, 0.5);
        var links = _state.Processes.Where(other => other != process)
            .SelectMany(other => new[] { (From: process.Id, To: other.Id), (From: other.Id, To: process.Id) })
            .Where(_ => _random.Chance(share)).ToList();
        links.ForEach(link => _state.Cut(link.From, link.To));
        ScheduleAfter(3, () => links.ForEach(link => _state.HealLink(link.From, link.To)));
    }
}
