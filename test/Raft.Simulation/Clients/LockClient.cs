using Raft.Locks;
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
    private static readonly TimeSpan LossNotice = TimeSpan.FromMilliseconds(200);

    private readonly SimulatedWorld _world;
    private readonly CheckedGroup _group;
    private readonly Swarm _swarm;
    private readonly History _history;
    private readonly SeededRandom _random;
    private readonly double _clockRate;
    private readonly string _name;
    private readonly string? _address;
    private readonly bool _usesHttpProtocol;
    private ClientProcess _process;
    private LockGroup _lockGroup;
    private int _incarnations;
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
        _usesHttpProtocol = _random.Chance(0.4);
        (_process, _lockGroup) = Start();
        ScheduleFault();
    }

    public bool IsFinished { get; private set; }

    public string PendingDescription => $"{_name} has not completed its final acquisition of every lock";

    public void Finish()
    {
        _isFinishing = true;
        _lockGroup.IsPartitioned = false;
        RestartIfKilled();
    }

    private (ClientProcess Process, LockGroup Group) Start()
    {
        var incarnation = $"{_name}-{++_incarnations}";
        var process = new ClientProcess(_world, _clockRate);
        var lockGroup = new LockGroup(
            _world, process, new RequestSender(_world, _group, _history, incarnation, _random), _history, _swarm, _random);
        var settings = new CoordinationSettings
        {
            TimeToLive = _swarm.Load.LockTimeToLive,
            MaxClockDrift = _swarm.Load.MaxClockDrift,
            PollInterval = TimeSpan.FromMilliseconds(200),
            Address = _address,
        };
        var owners = 0;
        var environment = process.HostLocks($"locks-{incarnation}", () => $"{incarnation}-{++owners}");
        var client = new CoordinationClient(lockGroup, settings, environment);
        var httpLocks = new HttpStyleLocks(lockGroup, process, _random, settings, _name, incarnation);
        process.Run(() => _ = RunAsync(client, _usesHttpProtocol ? httpLocks.AcquireAsync : AcquireAsync, process, incarnation));
        return (process, lockGroup);

        async Task<AcquiredLock?> AcquireAsync(string name, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            var held = await client.AcquireAsync(name, timeout, LockTable.PermitsOf(name), cancellationToken)
                .ConfigureAwait(false);
            lockGroup.RenewalsLapsed = () =>
            {
                if (held is { IsHeld: true })
                {
                    _history.Report($"{incarnation} still holds '{name}' a time to live after it sent its last renewal");
                }
            };
            return held is null ? null : Watch(held, process, incarnation);
        }
    }

    /// <summary>Checks that a lock is held when its caller gets it, and that its token reports a loss, and only that.</summary>
    private AcquiredLock Watch(HeldResource held, ClientProcess process, string incarnation)
    {
        var isReleased = false;
        Require(held.IsHeld, "got a lock that is already lost");
        held.Lost.Register(() => Require(!isReleased && !held.IsHeld, "was told of a loss that has not happened"));
        CheckLater();
        return new AcquiredLock(held.Name, held.Token, () => held.IsHeld, () =>
        {
            isReleased = true;
            return held.DisposeAsync();
        });

        void CheckLater(bool wasLost = false) => process.After(LossNotice, () =>
        {
            if (!isReleased && !held.Lost.IsCancellationRequested)
            {
                // The timers of a process that resumes fire in any order, so a loss must have been seen twice.
                Require(!wasLost, "was not told of a loss");
                CheckLater(!held.IsHeld);
            }
        });

        void Require(bool condition, string fault)
        {
            if (!condition)
            {
                _history.Report($"{incarnation} {fault}: '{held.Name}' with token {held.Token}");
            }
        }
    }

    private async Task RunAsync(
        CoordinationClient client,
        Func<string, TimeSpan?, CancellationToken, Task<AcquiredLock?>> acquire,
        ClientProcess process,
        string incarnation)
    {
        // The cancellation token is never cancelled, but passing one keeps the continuations of tasks with several waiters on
        // the simulation's thread.
        using var neverCancelled = new CancellationTokenSource();
        try
        {
            while (!_isFinishing)
            {
                await Task.Delay(_random.Around(_swarm.Load.ThinkTime), process).ConfigureAwait(false);
                var timeout = _random.Pick<TimeSpan?>(
                    null, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(10), Timeout.InfiniteTimeSpan);
                await UseAsync(LockTable.Names[_random.Next(LockTable.Names.Count)], timeout).ConfigureAwait(false);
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
        catch (Exception exception)
        {
            _history.Report($"the coordination client of {incarnation} threw {exception}");
        }

        async Task<AcquiredLock?> AcquireAsync(string name, TimeSpan? timeout)
        {
            var acquired = await acquire(name, timeout, neverCancelled.Token).ConfigureAwait(false);
            if (acquired is not null)
            {
                _world.RecordEvent(_world.Outside, $"{incarnation} has '{name}' with token {acquired.Token}");
                _group.Rules.Locks.CheckAcquired(acquired, incarnation, () => process.IsRunning);
            }

            return acquired;
        }

        // Returns whether the lock was acquired.
        async Task<bool> UseAsync(string name, TimeSpan? timeout)
        {
            try
            {
                await using var acquired = await AcquireAsync(name, timeout).ConfigureAwait(false);
                if (acquired is null)
                {
                    return false;
                }

                // Sometimes take a second semaphore permit, to test that all permits of a process are released when it dies.
                // An HTTP client can hold only one permit per name.
                await using var secondPermit = !_usesHttpProtocol && LockTable.PermitsOf(name) > 1 && _random.Chance(0.5)
                    ? await AcquireAsync(name, null).ConfigureAwait(false)
                    : null;
                await HoldAsync(process).ConfigureAwait(false);
                return true;
            }
            catch (RaftRequestException)
            {
                return false;
            }
        }
    }

    /// <summary>
    /// Holds a lock for a while, sometimes for longer than the lock's time to live. In the final phase it returns
    /// immediately, so that every client can promptly acquire each lock once more.
    /// </summary>
    private async Task HoldAsync(ClientProcess process)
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

    private void ScheduleFault() => _world.Schedule(_random.Around(_swarm.Load.LockTimeToLive * 3), null, () =>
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
                _process.Pause(time);
                break;
            case 1:
                Disconnect(_lockGroup, _random.Between(TimeSpan.Zero, timeToLive / 4), timeToLive + time);
                break;
            default:
                _process.Kill();
                _world.Schedule(time, null, RestartIfKilled);
                break;
        }

        ScheduleFault();
    });

    /// <summary>Delays the responses to the client, and then partitions the client from the group for a while.</summary>
    private void Disconnect(LockGroup lockGroup, TimeSpan responseDelay, TimeSpan time)
    {
        var timeToLive = _swarm.Load.LockTimeToLive;
        lockGroup.ResponseDelay = responseDelay;
        _world.Schedule(
            timeToLive, null, () => (lockGroup.ResponseDelay, lockGroup.IsPartitioned) = (TimeSpan.Zero, !_isFinishing));
        _world.Schedule(timeToLive + time, null, () => lockGroup.IsPartitioned = false);
    }

    private void RestartIfKilled()
    {
        if (!_process.IsRunning)
        {
            (_process, _lockGroup) = Start();
        }
    }
}
