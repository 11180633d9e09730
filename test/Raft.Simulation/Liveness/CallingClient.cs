using Raft.Actors.Client;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Liveness;

/// <summary>An application that writes and reads with random timeouts, and cancels some of its calls.</summary>
internal sealed class CallingClient
{
    private static readonly ImmutableArray<ReadConsistency?> Kinds =
        [null, ReadConsistency.Linearizable, ReadConsistency.Follower];

    private readonly LivenessWorld _world;
    private readonly int _number;
    private readonly SeededRandom _random;
    private readonly IActorRef _client;
    private readonly TimeSpan _longestTimeout;
    private readonly double _cancelRate;

    // The start time of the last successful call of each kind. A null kind is a write.
    private readonly TimeSpan[] _succeededAt = [.. Kinds.Select(static _ => TimeSpan.MinValue)];

    public CallingClient(LivenessWorld world, int number)
    {
        (_world, _number, _random) = (world, number, SeededRandom.Stream(world.World.Seed, $"caller {number}"));
        _client = world.StartClient(_random);

        // Most clients never make a call that lasts as long as the attempt timeout of 2 s.
        _longestTimeout = TimeSpan.FromMilliseconds(_random.Pick(500, 1000, 1500, 10_000));
        _cancelRate = _random.Pick(0, 0.2);
        CallLater();
    }

    /// <summary>Whether the client makes no calls, and therefore cannot learn about the group from responses.</summary>
    public bool IsIdle { get; set; }

    /// <summary>
    /// Describes a kind of call that has not succeeded since the given time, or returns null if all kinds have.
    /// </summary>
    public string? FindStalled(TimeSpan since) => Array.FindIndex(_succeededAt, at => at < since) is >= 0 and var kind
        ? $"client {_number}, whose timeouts are at most {_longestTimeout.TotalMilliseconds} ms, has completed no "
            + (Kinds[kind] is { } consistency ? $"{consistency} read" : "write")
        : null;

    private void CallLater() => _world.World.Schedule(_random.Around(TimeSpan.FromMilliseconds(200)), null, () =>
    {
        if (IsIdle)
        {
            CallLater();
        }
        else
        {
            Call(_random.Next(Kinds.Length));
        }
    });

    private void Call(int kind)
    {
        var (id, beganAt, isOpen) = (_world.Tick(), _world.World.Elapsed, true);
        var operation = new Operation(id, _number, Kinds[kind] is null ? OperationKind.Write : OperationKind.Read, 0, id, 0, id);
        _world.History.Add(operation);
        IRaftRequest request = Kinds[kind] is { } consistency ? new Read("value", consistency) : new Apply(id);
        var timeout = _random.Between(_longestTimeout / 10, _longestTimeout);
        _world.Ask(_client, _ => new ClientRequest(request, timeout), (response, _) =>
        {
            if (response is RaftFailure { Outcome: Outcome.NotDone })
            {
                operation.NotDone(_world.Tick());
            }
            else if (response is not RaftFailure)
            {
                operation.Done(_world.Tick(), (long)((response as Applied)?.Result ?? ((ReadResult)response).Result!));
                _succeededAt[kind] = isOpen ? beganAt : _succeededAt[kind];
            }

            Close();
        });

        // As with a cancellation token, the application continues while the client actor is still processing the call.
        if (_random.Chance(_cancelRate))
        {
            _world.World.Schedule(_random.Between(TimeSpan.Zero, timeout), null, Close);
        }

        void Close()
        {
            if (isOpen)
            {
                isOpen = false;
                CallLater();
            }
        }
    }
}
