using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// A client without a session that sends one request at a time. It waits for the response or a timeout, updates its leader
/// hint, and moves on to a new operation, because a command with an unknown outcome must not be retried.
/// </summary>
internal sealed class Client : ISimulatedClient
{
    private readonly SimulatedWorld _world;
    private readonly CheckedGroup _group;
    private readonly ClientLoad _load;
    private readonly History _history;
    private readonly SeededRandom _random;
    private readonly SeededRandom _reads;
    private readonly int _number;
    private ServerId _hint;
    private long _waitingFor;
    private bool _isFinishing;

    public Client(SimulatedWorld world, CheckedGroup group, ClientLoad load, History history, int number)
    {
        _world = world;
        _group = group;
        _load = load;
        _history = history;
        _number = number;
        _random = SeededRandom.Stream(world.Seed, $"client {number}");
        _reads = SeededRandom.Stream(world.Seed, $"reads of client {number}");
        ScheduleNextOperation();
    }

    public bool IsFinished { get; private set; }

    public string PendingDescription =>
        _waitingFor == 0
            ? $"client {_number} has no pending operation"
            : $"client {_number} is waiting for operation {_waitingFor}";

    public void Finish() => _isFinishing = true;

    private string Name => $"c{_number}";

    private void ScheduleNextOperation()
    {
        if (!IsFinished)
        {
            _world.Schedule(_random.Around(_load.ThinkTime) + TimeSpan.FromTicks(1), null, Act);
        }
    }

    private void Act()
    {
        if (!_isFinishing && _random.Chance(0.05))
        {
            VerifyLeader();
            return;
        }

        if (!_isFinishing && _reads.Chance(_load.BoundedReadRate))
        {
            ReadBounded();
            return;
        }

        var last = _load.EndsWithReads ? OperationKind.Read : OperationKind.Write;
        var kind = _isFinishing ? last : _random.Chance(_load.ReadRate) ? OperationKind.Read : _random.Pick(
            OperationKind.Read, OperationKind.Read, OperationKind.Write, OperationKind.Write, OperationKind.CompareAndSet,
            OperationKind.ReadThroughLog);
        var key = _random.Next(_load.Keys);
        var operation = _history.Call(_number, kind, key, _history.LastKnown(key));
        var acknowledged = _history.LastAcknowledged;
        Ask(operation.Id, RequestFor(operation), (response, _) => OnResponse(operation, acknowledged, response));
    }

    private IRaftRequest RequestFor(Operation operation)
    {
        if (operation.Kind == OperationKind.Read)
        {
            return new Read((ReadOnlyMemory<byte>)BitConverter.GetBytes(operation.Key), DrawConsistency());
        }

        var command = new RegisterCommand(operation.Id, operation.Kind, operation.Key, operation.Value, operation.Expected);
        return new Apply(command.ToBytes())
        {
            EnqueueTimeout = _random.Chance(_load.EnqueueTimeoutRate)
                ? _random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(2))
                : null,
        };
    }

    private ReadConsistency DrawConsistency() => _reads.Chance(_load.OtherReadRate)
        ? _reads.Pick(ReadConsistency.Follower, ReadConsistency.Lease)
        : ReadConsistency.Linearizable;

    /// <summary>
    /// Sends a bounded-staleness read to any server. The staleness that the server reports must not exceed the requested
    /// bound, and the result must include every write that was committed longer ago than that staleness.
    /// </summary>
    private void ReadBounded()
    {
        var bound = TimeSpan.FromMilliseconds(_reads.Pick(0, 20, 200, 2000));
        var key = _random.Next(_load.Keys);
        var read = new Read((ReadOnlyMemory<byte>)BitConverter.GetBytes(key), ReadConsistency.Bounded) { MaxStaleness = bound };
        Ask(_history.NextId(), read, (response, arrival) =>
        {
            if (response is ReadResult result)
            {
                _history.ReadBounded(result, bound, arrival);
            }
        });
    }

    /// <summary>Checks that a verified leader's commit index covers every write acknowledged before the request.</summary>
    private void VerifyLeader()
    {
        var acknowledged = _history.LastAcknowledged;
        Ask(_history.NextId(), new VerifyLeader(), (response, _) =>
        {
            if (response is LeaderVerified verified && verified.CommitIndex < acknowledged)
            {
                _history.Report(
                    $"a leader of term {verified.Term} was verified with commit index {verified.CommitIndex}, but entry "
                        + $"{acknowledged} was acknowledged before the request");
            }
        });
    }

    private void Ask(long id, IRaftRequest request, Action<object, Arrival> onResponse)
    {
        var targetsAnyServer = request is Read { Consistency: ReadConsistency.Follower or ReadConsistency.Bounded };

        // In the final phase, mostly follow the leader hint: a slow client that picks servers at random may miss a healthy leader
        // for a whole minute.
        var followsHint = _isFinishing ? Math.Max(_load.FollowsHintRate, 0.9) : _load.FollowsHintRate;
        var server = targetsAnyServer ? _group.ServerFor(default, 0, _reads) : _group.ServerFor(_hint, followsHint, _random);
        _waitingFor = id;
        var responses = 0;
        var arrival = default(Arrival);
        if (_world.Trace.KeepsText)
        {
            var text = request is Raft.Messages.VerifyLeader or Read ? MessageText.Of(request) : string.Empty;
            _world.Trace.Line(_world.Now, Name, $"asks {server.Id} {_history.Describe(id)}{text}");
        }

        var address = new ClientRef(_world, _group.Network, $"{_number}-{id}", response =>
        {
            if (_world.Trace.KeepsText)
            {
                _world.Trace.Line(_world.Now, Name, $"<- {MessageText.Of(response)} to operation {id}");
            }

            if (++responses > 1)
            {
                _history.Report($"operation {id} received a second response: {MessageText.Of(response)}");
                return;
            }

            _history.OnResponseReceived(id);
            onResponse(response, arrival);
            if (!targetsAnyServer)
            {
                _hint = RequestSender.GetLeaderHint(response, server.Id);
            }

            ContinueAfter(id);
        }, () => _history.OnResponseSent(id));
        _group.Network.Request(server, request, address, incarnation =>
        {
            arrival = new Arrival(_world.Now, incarnation.ClockRate);
            _history.OnRequestArrived(id, incarnation, request);
        });

        // After the faults have ended, every request must get a response, so there is no timeout.
        if (!_isFinishing)
        {
            _world.Schedule(_load.RequestTimeout, null, () => ContinueAfter(id));
        }
    }

    private void ContinueAfter(long id)
    {
        if (_waitingFor == id)
        {
            _waitingFor = 0;
            ScheduleNextOperation();
        }
    }

    private void OnResponse(Operation operation, long acknowledgedBefore, object response)
    {
        switch (response)
        {
            case Applied applied:
                _history.Acknowledge(operation, applied.Index, applied.Term, DecodeValue(applied.Result));
                IsFinished |= _isFinishing && _waitingFor == operation.Id;
                break;
            case ReadResult result:
                if (result.Index < acknowledgedBefore)
                {
                    _history.Report(
                        $"{operation} was served at index {result.Index}, but entry {acknowledgedBefore} was acknowledged "
                            + "before it was called");
                }

                _history.Return(operation, DecodeValue(result.Result));
                IsFinished |= _isFinishing && _waitingFor == operation.Id;
                break;
            case DiskFull:
                _group.Rules.CheckDiskFull(operation);
                _history.Fail(operation);
                break;
            case RaftFailure { Outcome: RaftOutcome.NotDone }:
                _history.Fail(operation);
                break;
        }
    }

    public static long DecodeValue(object? result) => result switch
    {
        byte[] bytes => BitConverter.ToInt64(bytes),
        ReadOnlyMemory<byte> bytes => BitConverter.ToInt64(bytes.Span),
        _ => throw new InvalidOperationException($"a register returned the unexpected result {result}"),
    };
}
