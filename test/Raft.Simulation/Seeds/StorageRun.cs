using Akka.Event;
using Raft.Simulation.Storage;
using Raft.TestKit.World;

namespace Raft.Simulation.Seeds;

/// <summary>Runs one server's real storage code under random requests, crashes, I/O errors and bit rot.</summary>
/// <remarks>
/// A simple model stands in for the node. Everything that was acknowledged or recovered must be read back exactly, or be reported
/// as damage, and nothing else may be reported. Of a batch that was not acknowledged, the first few events may appear, but never
/// a part of an event. A request may fail only if a fault strikes it.
/// <para>Erased segments must never return, not even as spare or reused files. An interrupted repair must not leave a shorter
/// journal, and a completed one must keep the old files.</para>
/// </remarks>
internal sealed class StorageRun
{
    private const int Steps = 200;

    // A damaged journal is quarantined by one attempt, and replayed by the next.
    private const int AttemptsToRecover = 2;

    private readonly SimulatedWorld _world;
    private readonly StorageServer _server;
    private readonly SeededRandom _random;
    private readonly JournalWorkload _journal;
    private readonly ReplicaWorkload _replica;
    private readonly Action[] _actions;
    private readonly List<string> _violations = [];
    private readonly double _faultRate;
    private readonly double _errorShare;
    private bool _isAfterFault;
    private bool _tearsAgain;
    private int _syncsUntilCrash;
    private int _steps;
    private int _stepsDone;

    public StorageRun(ulong seed, Trace trace)
    {
        _world = new SimulatedWorld(seed, trace) { Logged = OnLogged };
        _server = new StorageServer(_world);
        _random = _server.Random;
        _journal = new JournalWorkload(_server);
        _replica = new ReplicaWorkload(_server);
        _faultRate = _random.Pick(0.005, 0.02, 0.05);
        _errorShare = _random.Pick(0, 0.5, 0.8);
        var damageWeight = _random.Pick(0, 1, 3);
        (Action Action, int Weight)[] weighted =
        [
            (_journal.AppendEntries, 16),
            (_journal.Read, 2),
            (_journal.TakeSnapshot, _random.Pick(1, 4)),
            (_journal.Compact, _random.Pick(1, 4)),
            (StrikeReusedSegment, _random.Pick(0, 1, 4)),
            (_journal.RunShortOfDisk, _random.Pick(0, 0, 1)),
            (_journal.Erase, _random.Pick(0, 1)),
            (_journal.Scrub, _random.Pick(0, 2)),
            (_journal.DamageSegment, damageWeight),
            (_journal.DamageChunk, Math.Min(damageWeight, 1)),
            (_journal.LoseTailAfterShutdown, Math.Min(damageWeight, 1)),
            (_replica.Step, 12),
            (() => _server.Wait(TimeSpan.FromSeconds(1)), _random.Pick(0, 2)),
            (_server.Shutdown, 1),
            (Crash, 2),
        ];
        _actions = [.. weighted.SelectMany(static choice => Enumerable.Repeat(choice.Action, choice.Weight))];
    }

    public SimulationResult Run()
    {
        try
        {
            _server.FileSystem.ChooseFault = ChooseFault;
            while (_steps++ < Steps)
            {
                Step();
            }

            _server.FileSystem.ChooseFault = static (_, _) => FileFault.None;
            CheckRecovers();
        }
        catch (StorageViolationException violation)
        {
            _violations.Add(violation.Message);
        }
        catch (Exception failure)
        {
            _violations.Add($"an operation failed without an injected fault: {failure.GetType().Name}: {failure.Message}");
        }

        var counts = _server.Counts;
        var crashes = counts.GetValueOrDefault("process crash") + counts.GetValueOrDefault("power loss");
        return new SimulationResult(
            _world.Seed, _world.Trace.Hash, _violations, _world.Elapsed, _world.Steps, Messages: 0, Elections: 0, crashes,
            Partitions: 0, counts, _journal.Appended, Math.Min(_steps, Steps), _stepsDone, _world.Trace.Text);
    }

    private void Step()
    {
        try
        {
            if (_server.IsUp && _journal.IsRecovered && _tearsAgain)
            {
                _tearsAgain = false;
                TearWrite();
            }
            else if (_server.IsUp && _journal.IsRecovered)
            {
                _random.Pick<Action>(_actions)();
                _isAfterFault &= _random.Chance(0.5);
            }
            else
            {
                Recover();
            }

            _stepsDone++;
        }
        catch (InjectedIOException)
        {
            // A node restarts after a failed write. Its process often follows, before the journal has written again.
            _journal.IsRecovered = false;
            if (_server.FileSystem.IsCrashed || _random.Chance(0.3))
            {
                Crash();
            }
        }
    }

    /// <summary>Reuses a segment's file, and often aims a fault at it, which the random faults would rarely hit.</summary>
    private void StrikeReusedSegment()
    {
        var isReused = false;
        if (_random.Chance(0.3))
        {
            isReused = _journal.Churn();
        }
        else
        {
            _server.FileSystem.WithoutFaults(() => isReused = _journal.Churn());
        }

        if (isReused)
        {
            _server.Count("segment reused");
            _random.Pick<Action>(Crash, TearWrite, TearTwoWrites, TearTwoWrites, DamageAndCrash, _journal.LoseReuse)();
        }

        void TearTwoWrites()
        {
            _tearsAgain = true;
            TearWrite();
        }

        void DamageAndCrash()
        {
            _journal.DamageSegment();
            Crash();
        }
    }

    private void TearWrite()
    {
        _syncsUntilCrash = _random.Pick(1, 1, 1, 2);
        _journal.AppendEntries();
    }

    private void Recover()
    {
        _journal.IsRecovered = false;
        if (!_server.IsUp)
        {
            _replica.Recover();
            _server.Start();
        }

        _journal.Recover();
    }

    private void Crash()
    {
        _server.Kill();
        if (_random.Chance(0.5))
        {
            _server.Count("process crash");
            _server.FileSystem.Restart();
        }
        else
        {
            _server.Count("power loss");
            _server.FileSystem.LosePower(_random.Pick(0, 0.5, 0.5, 0.9));
        }
    }

    private void CheckRecovers()
    {
        _server.Kill();
        _server.FileSystem.LosePower(probability: 0);
        _journal.IsRecovered = false;
        for (var attempt = 0; attempt < AttemptsToRecover && !_journal.IsRecovered; attempt++)
        {
            Recover();
        }

        StorageViolationException.Require(_journal.IsRecovered, "liveness: the journal does not recover after the faults");
        _journal.AppendEntries();
    }

    private FileFault ChooseFault(FileOperation operation, string path)
    {
        _server.Record($"  {operation} {Path.GetFileName(path)}");

        if (operation == FileOperation.Sync && _syncsUntilCrash > 0 && --_syncsUntilCrash == 0)
        {
            return FileFault.Crash;
        }

        // Faults come in bursts, because most bugs need a second fault before the first one's traces are synced.
        if (!_random.Chance(_isAfterFault ? 0.06 : _faultRate))
        {
            return FileFault.None;
        }

        _isAfterFault = true;
        var fault = _random.Chance(_errorShare) ? FileFault.Error : FileFault.Crash;
        _server.Count($"{fault} in {operation}");
        if (!_server.IsUp || !_journal.IsRecovered)
        {
            _server.Count("fault during recovery");
        }

        return fault;
    }

    private void OnLogged(Incarnation? incarnation, LogEvent entry)
    {
        if (_world.Trace.KeepsText)
        {
            _world.Trace.Line(_world.Now, incarnation?.Name ?? string.Empty, $"log: {entry.Message}");
        }

        if (entry is Error)
        {
            _violations.Add($"a plugin failed: {entry.Message}");
        }
    }
}
