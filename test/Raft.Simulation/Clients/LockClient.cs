using Raft.Actors.Client;
using Raft.Coordination.Client;
using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// A process that acquires locks, holds them for a while and releases them, using either the library's client or the protocol
/// of an HTTP client. It is occasionally paused, partitioned from the group, or killed and restarted.
/// </summary>
internal sealed class LockClient : ISimulatedClient
{
    private readonly SimulatedWorld _world;
    private readonly CheckedGroup _group;
    private readonly Swarm _swarm;
    private readonly History _history;
    private readonly SeededRandom _random;
    private readonly double _clockRate;
    private readonly string _name;
    private readonly string? _address;
    private readonly bool _isPlain;
    private ClientProcess _process;
    private LockGroup _lockGroup;
    private int _lives;
    private bool _isFinishing;

    public LockClient(SimulatedWorld world, CheckedGroup group, Swarm swarm, History history, int number)
    {
        _world = world;
        _group = group;
        _swarm = swarm;
        _history = history;
        _name = $"l{number}";
        _random = SeededRandom.Stream(world.Seed, $"lock client {number}");
        _clockRate = 1 + ((_random.Fraction() - 0.5) * 2 * swarm.ClockDrift);
        _address = _random.Chance(0.5) ? _name : null;
        _isPlain = _random.Chance(0.4);
        (_process, _lockGroup) = Start();
        Disturb();
    }

    public bool IsFinished { get; private set; }

    public string Waits => $"{_name} has not completed its final acquisition of every lock";

    public void Finish()
    {
        _isFinishing = true;
        _lockGroup.IsCut = false;
        StartAgain();
    }

    private (ClientProcess Process, LockGroup Group) Start()
    {
        var life = $"{_name}-{++_lives}";
        var process = new ClientProcess(_world, _clockRate);
        var lockGroup = new LockGroup(
            _world, process, new Caller(_world, _group, _history, life, _random), _history, _swarm, _random);
        var settings = new CoordinationSettings
        {
            TimeToLive = _swarm.Load.LockTimeToLive,
            MaxClockDrift = _swarm.Load.MaxClockDrift,
            PollInterval = TimeSpan.FromMilliseconds(200),
            Address = _address,
        };
        var owners = 0;
        var client = new CoordinationClient(lockGroup, settings, process, () => $"{life}-{++owners}");
        var plain = new PlainLocks(lockGroup, process, _random, settings, _name, life);
        process.Run(() => _ = LiveAsync(client, _isPlain ? plain.AcquireAsync : TakeAsync, process, life));
        return (process, lockGroup);

        async Task<TakenLock?> TakeAsync(string name, TimeSpan? patience, CancellationToken cancellation)
        {
            var held = await client.AcquireAsync(name, patience, LockTable.PermitsOf(name), cancellation).ConfigureAwait(false);
            return held is null ? null : new TakenLock(name, held.Token, () => held.IsHeld, held.DisposeAsync);
        }
    }

    private async Task LiveAsync(
        CoordinationClient client,
        Func<string, TimeSpan?, CancellationToken, Task<TakenLock?>> take,
        ClientProcess process,
        string life)
    {
        // The token is never cancelled, but passing one keeps the continuations of tasks with several waiters on the
        // simulation's thread.
        using var patient = new CancellationTokenSource();
        try
        {
            while (!_isFinishing)
            {
                await Task.Delay(_random.Around(_swarm.Load.ThinkTime), process).ConfigureAwait(false);
                var patience = _random.Pick<TimeSpan?>(null, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(10));
                await UseAsync(LockTable.Names[_random.Next(LockTable.Names.Count)], patience).ConfigureAwait(false);
            }

            foreach (var name in LockTable.Names)
            {
                while (!await UseAsync(name, Timeout.InfiniteTimeSpan).ConfigureAwait(false))
                {
                    // The group was unreachable, so retry.
                }
            }

            await client.DisposeAsync().ConfigureAwait(false);
            IsFinished = true;
        }
        catch (Exception thrown)
        {
            _history.Report($"the coordination client of {life} threw {thrown}");
        }

        async Task<TakenLock?> TakeAsync(string name, TimeSpan? patience)
        {
            var taken = await take(name, patience, patient.Token).ConfigureAwait(false);
            if (taken is not null)
            {
                _world.Note(_world.Outside, $"{life} has '{name}' with token {taken.Token}");
                _group.Rules.Locks.CheckTaken(taken, life, () => process.IsRunning);
            }

            return taken;
        }

        // Returns whether the lock was acquired.
        async Task<bool> UseAsync(string name, TimeSpan? patience)
        {
            try
            {
                await using var taken = await TakeAsync(name, patience).ConfigureAwait(false);
                if (taken is null)
                {
                    return false;
                }

                // All permits of a process are released when it dies. An HTTP client holds at most one permit per name.
                await using var another = !_isPlain && LockTable.PermitsOf(name) > 1 && _random.Chance(0.5)
                    ? await TakeAsync(name, null).ConfigureAwait(false)
                    : null;
                await KeepAsync(process).ConfigureAwait(false);
                return true;
            }
            catch (RaftRequestException)
            {
                return false;
            }
        }
    }

    /// <summary>
    /// Holds a lock for a while, sometimes for longer than it would survive a network partition. In the final phase it
    /// returns immediately, so that every client can promptly acquire each lock once more.
    /// </summary>
    private async Task KeepAsync(ClientProcess process)
    {
        if (_isFinishing)
        {
            return;
        }

        await Task.Delay(_random.Around(_swarm.Load.ThinkTime * 3), process).ConfigureAwait(false);
        for (var more = _random.Chance(0.3) ? 10 : 0; more > 0 && !_isFinishing; more--)
        {
            await Task.Delay(_swarm.Load.LockTimeToLive / 2, process).ConfigureAwait(false);
        }
    }

    private void Disturb() => _world.Schedule(_random.Around(_swarm.Load.LockTimeToLive * 3), null, () =>
    {
        if (_isFinishing)
        {
            return;
        }

        var timeToLive = _swarm.Load.LockTimeToLive;
        var time = _random.Between(TimeSpan.FromMilliseconds(50), timeToLive * 1.5);
        switch (_random.Next(3))
        {
            case 0:
                _process.StandStill(time);
                break;
            case 1:
                CutOff(_lockGroup, _random.Between(TimeSpan.Zero, timeToLive / 4), timeToLive + time);
                break;
            default:
                _process.Kill();
                _world.Schedule(time, null, StartAgain);
                break;
        }

        Disturb();
    });

    /// <summary>Delays the client's responses, and then partitions it from the group for a while.</summary>
    private void CutOff(LockGroup lockGroup, TimeSpan answersTake, TimeSpan time)
    {
        var timeToLive = _swarm.Load.LockTimeToLive;
        lockGroup.AnswersTake = answersTake;
        _world.Schedule(timeToLive, null, () => (lockGroup.AnswersTake, lockGroup.IsCut) = (TimeSpan.Zero, !_isFinishing));
        _world.Schedule(timeToLive + time, null, () => lockGroup.IsCut = false);
    }

    private void StartAgain()
    {
        if (!_process.IsRunning)
        {
            (_process, _lockGroup) = Start();
        }
    }
}
