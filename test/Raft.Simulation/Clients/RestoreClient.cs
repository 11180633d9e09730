using Raft.Actors.Protocol.Primitives;
using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// A simulated client that generates snapshots and restores them manually into the group, one at a time. It retries each step
/// until it gets a response, and sometimes duplicates a step, sends a wrong checksum or abandons the restore. In the
/// linearizability history, a restore writes every register at once. The restored locks come from an earlier state.
/// </summary>
internal sealed class RestoreClient : ISimulatedClient
{
    private const int MaxAttempts = 30;

    private readonly SimulatedWorld _world;
    private readonly ClientLoad _load;
    private readonly History _history;
    private readonly SeededRandom _random;
    private readonly CheckedGroup _group;
    private IReadOnlyList<ReadOnlyMemory<byte>> _locks = [];
    private readonly RequestSender _caller;
    private readonly int _number;
    private Operation[] _operations = [];
    private byte[] _content = [];
    private IRaftRequest _step = new GetStatus();
    private uint _checksum;
    private long _restores;
    private int _stepNumber;
    private int _attempts;
    private bool _mayHaveCompleted;
    private bool _isBusy;
    private bool _isFinishing;

    public RestoreClient(SimulatedWorld world, CheckedGroup group, ClientLoad load, History history, int number)
    {
        _world = world;
        _group = group;
        _load = load;
        _history = history;
        _number = number;
        _random = SeededRandom.Stream(world.Seed, $"restore client {number}");
        _caller = new RequestSender(world, group, history, $"r{number}", _random);
        After(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(10)), Begin);
    }

    /// <summary>
    /// Whether all faults have ended and the client has no restore in progress. Unlike other clients, it needs no final
    /// successful operation, because an abandoned restore may block the next one for a minute.
    /// </summary>
    public bool IsFinished => _isFinishing && !_isBusy;

    public string PendingDescription => $"client {_number} has a restore in progress";

    public void Finish() => _isFinishing = true;

    private void After(TimeSpan time, Action action) => _world.Schedule(time + TimeSpan.FromTicks(1), null, action);

    private void Begin()
    {
        if (_isFinishing || _isBusy)
        {
            return;
        }

        _isBusy = true;
        _operations = [.. Enumerable.Range(0, _load.Keys).Select(key => _history.Call(_number, OperationKind.Restore, key, 0))];
        _content = RegisterMachine.ContentOf(
            ++_restores,
            _operations.ToDictionary(static operation => operation.Key, static operation => operation.Value),
            _locks);
        _locks = (_group.Leader?.StateMachine as RegisterMachine)?.Locks?.TakeSnapshot() ?? [];
        _checksum = Crc32C.Of(_content) ^ (_random.Chance(0.1) ? 1u : 0);
        _mayHaveCompleted = false;
        StartStep(new BeginRestore(_content.Length, _checksum));
    }

    private void StartStep(IRaftRequest step)
    {
        _step = step;
        _stepNumber++;
        _attempts = 0;
        if (_random.Chance(0.02) || _isFinishing)
        {
            // Abandon the restore. It stays incomplete unless CompleteRestore has been sent.
            End(_mayHaveCompleted ? OperationOutcome.Unknown : OperationOutcome.NotDone);
            return;
        }

        Send();
    }

    private void Send()
    {
        if (++_attempts > MaxAttempts)
        {
            End(_mayHaveCompleted ? OperationOutcome.Unknown : OperationOutcome.NotDone);
            return;
        }

        _mayHaveCompleted |= _step is CompleteRestore;
        var number = _stepNumber;
        var attempt = _attempts;
        Ask(_step, response => OnResponse(number, response));
        if (_random.Chance(0.05))
        {
            Ask(_step, static _ => { });
        }

        After(_load.RequestTimeout, () =>
        {
            if (_stepNumber == number && _attempts == attempt)
            {
                Send();
            }
        });
    }

    private void OnResponse(int number, object response)
    {
        if (number != _stepNumber)
        {
            return;
        }

        switch (response)
        {
            case RestoreBegun begun:
                SendFrom(begun.RestoreId, begun.Offset);
                break;
            case RestoreBlockAccepted accepted:
                SendFrom(accepted.RestoreId, accepted.Offset);
                break;
            case SnapshotRestored restored:
                _history.Restored(_operations, restored.Index, restored.Term);
                End(null);
                break;
            case RestoreRefused { Outcome: RaftOutcome.NotDone }:
                End(OperationOutcome.NotDone);
                break;
            case RestoreRefused:
                End(OperationOutcome.Unknown);
                break;
            default:
                After(_random.Around(_load.ThinkTime), () =>
                {
                    if (number == _stepNumber)
                    {
                        Send();
                    }
                });
                break;
        }
    }

    private void SendFrom(long restoreId, long offset)
    {
        var length = Math.Min(1 + _random.Next(40), _content.Length - (int)offset);
        StartStep(length == 0 ? new CompleteRestore(restoreId) : new RestoreBlock(
            restoreId, offset, _content.AsMemory((int)offset, length)));
    }

    private void End(OperationOutcome? outcome)
    {
        _stepNumber++;
        _isBusy = false;
        if (outcome == OperationOutcome.NotDone)
        {
            Array.ForEach(_operations, _history.Fail);
        }

        After(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(5)), Begin);
    }

    private void Ask(IRaftRequest request, Action<object> onResponse) => _caller.Ask(request, _load.FollowsHintRate, onResponse);
}
