using CsCheck;
using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Locks;

/// <summary>
/// Drives two clients of one coordinator, step by step on one thread, through pauses, outages, cancellations, and late or lost
/// messages. The model is the list of callers, and what each has got.
/// </summary>
public sealed class LockRulesTests
{
    private static readonly CoordinationSettings Settings = new() { TimeToLive = TimeSpan.FromSeconds(9) };
    private static readonly TimeSpan?[] Waits = [null, TimeSpan.FromSeconds(2), Timeout.InfiniteTimeSpan];
    private static readonly string[] Names = ["file", "seats"];

    private static readonly Gen<Step> AnyStep = Gen.Select(
        Gen.Enum<StepKind>(), Gen.Int[0, 1], Gen.Int[0, 999], static (kind, process, choice) => new Step(kind, process, choice));

    private readonly ChangeFeed _feed = new(1 << 20);
    private readonly Coordinator _coordinator;
    private readonly List<Caller> _callers = [];
    private readonly Process[] _processes;
    private TimeSpan _now;
    private TimeSpan _outages;
    private long _index;

    public LockRulesTests()
    {
        _coordinator = new Coordinator(_feed);
        _processes = [new Process(this, "a"), new Process(this, "b")];
    }

    private enum StepKind
    {
        Acquire,
        AcquireMore,
        Cancel,
        Release,
        Serve,
        ServeAll,
        ServeAllAgain,
        ServeLate,
        LoseRequest,
        LoseResponse,
        LoseGrants,
        Run,
        Pause,
        Outage,
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Callers_get_only_held_locks_learn_of_each_loss_and_never_sleep_through_a_free_one() =>
        AnyStep.Array[0, 80].TryEach(static steps =>
        {
            var context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            try
            {
                new LockRulesTests().Run(steps);
            }
            finally
            {
                SynchronizationContext.SetSynchronizationContext(context);
            }
        });

    private static int PermitsOf(string name) => name == "seats" ? 2 : 1;

    private void Run(Step[] steps)
    {
        foreach (var step in steps)
        {
            Take(step, _processes[step.Process]);
            Check();
        }

        // From here on nothing fails but the notifications, and every holder releases at once.
        var progressAt = _now;
        while (_callers.Exists(static caller => !caller.IsDone))
        {
            Array.ForEach(_processes, static process => process.ServeAll());
            Check();
            progressAt = _callers.Where(static caller => caller.Release()).ToList() is not [] ? _now : progressAt;
            Assert.InRange(_now - progressAt, TimeSpan.Zero, Settings.EffectiveRenewalInterval + TimeSpan.FromSeconds(1));
            Pass(Settings.PollInterval, paused: null);
        }

        for (var round = 0; round < 3; round++)
        {
            Pass(Settings.PollInterval, paused: null);
            Array.ForEach(_processes, static process => process.ServeAll());
        }

        Assert.All(Names.Select(Inspect), static left => Assert.Empty(left.Waiting.Concat<object>(left.Holders)));
        foreach (var process in _processes)
        {
            var stopping = process.Client.DisposeAsync();
            process.ServeAll();
            Assert.True(stopping.IsCompletedSuccessfully);
        }

        Check();
    }

    private void Take(Step step, Process process)
    {
        var own = _callers.FindAll(caller => caller.Process == process && !caller.IsDone);
        var caller = own.Count > 0 ? own[step.Choice % own.Count] : null;
        var time = TimeSpan.FromMilliseconds(step.Choice * 12);
        switch (step.Kind)
        {
            case StepKind.Acquire or StepKind.AcquireMore:
                _callers.Add(new Caller(this, process, Names[step.Choice % 2], Waits[step.Choice % 3]));
                break;
            case StepKind.Cancel:
                caller?.Cancel();
                break;
            case StepKind.Release:
                caller?.Release();
                break;
            case StepKind.Serve or StepKind.ServeLate or StepKind.LoseRequest or StepKind.LoseResponse:
                process.Serve(step.Kind, step.Choice);
                break;
            case StepKind.ServeAll or StepKind.ServeAllAgain:
                process.ServeAll();
                break;
            case StepKind.LoseGrants:
                process.LosesGrants = !process.LosesGrants;
                break;
            case StepKind.Run:
                Pass(time / 4, paused: null);
                break;
            case StepKind.Pause:
                Pass(time, paused: process);
                break;
            case StepKind.Outage:
                _outages += time;
                Pass(time, paused: null);
                break;
        }
    }

    private void Pass(TimeSpan time, Process? paused)
    {
        _now += time;
        Apply(new KeepAlive(string.Empty));
        Array.ForEach(_processes, process => process.IsPaused = process == paused);
        Array.ForEach(_processes, static process => process.FireTimers());
    }

    private void Check()
    {
        foreach (var caller in _callers)
        {
            Assert.Null(caller.Fault);
            if (caller.Held is { } held)
            {
                var isLost = !held.IsHeld && !caller.IsDone;
                Assert.True(held.Lost.IsCancellationRequested || !isLost || caller.Process.IsPaused, "a loss was not reported");
                Assert.True(!held.IsHeld || Inspect(held.Name).Holders.Any(holder => holder.Token == held.Token), "not held");
            }
        }
    }

    private byte[] Apply(CoordinationCommand command) => (byte[])_coordinator.Apply(
        new Command(++_index, 1, CoordinationJson.Write(command), null, default, 0)
        {
            LogTime = (long)(_now - _outages).TotalMilliseconds,
        })!;

    private byte[] Query(CoordinationQuery query) =>
        (byte[])_coordinator.Query((ReadOnlyMemory<byte>)CoordinationJson.Write(query))!;

    private ResourceInfo Inspect(string name) => CoordinationJson.ReadResource(Query(new Inspect(name)));

    private sealed record Step(StepKind Kind, int Process, int Choice);

    private sealed class Caller
    {
        private Action? _cancel;

        public Caller(LockRulesTests test, Process process, string name, TimeSpan? wait)
        {
            Process = process;
            _ = AcquireAsync(test, name, wait);
        }

        public Process Process { get; }

        public HeldResource? Held { get; private set; }

        public bool IsDone { get; private set; }

        public string? Fault { get; private set; }

        public void Cancel() => _cancel?.Invoke();

        public bool Release()
        {
            if (Held is null || IsDone)
            {
                return false;
            }

            IsDone = true;
            _ = Held.DisposeAsync().AsTask();
            return true;
        }

        private async Task AcquireAsync(LockRulesTests test, string name, TimeSpan? wait)
        {
            using var cancellation = new CancellationTokenSource();
            _cancel = cancellation.Cancel;
            var deadline = wait == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : test._now + (wait ?? TimeSpan.Zero);
            try
            {
                Held = await Process.Client.AcquireAsync(name, wait, PermitsOf(name), cancellation.Token).ConfigureAwait(false);
                Fault = Held is { IsHeld: false } ? "a caller got a lost lock" : null;
                Held?.Lost.Register(() => Fault ??= IsDone || Held.IsHeld ? "a loss was reported wrongly" : null);
            }
            catch (Exception failure)
            {
                Fault = failure is RaftRequestException or OperationCanceledException ? null : failure.ToString();
            }

            _cancel = null;
            IsDone = Held is null;
            Fault ??= IsDone && test._now < deadline && !cancellation.IsCancellationRequested ? "a wait ended early" : null;
        }
    }

    /// <summary>A process with its clock, and with its requests, which only the test's steps serve.</summary>
    private sealed class Process : TimeProvider, ICoordinationGroup
    {
        private readonly LockRulesTests _test;
        private readonly List<Alarm> _alarms = [];

        // Each applies a request, and returns the delivery of its response. Or it fails the request.
        private readonly List<(Func<Action> Apply, Action Fail, Func<bool> IsReady)> _requests = [];

        public Process(LockRulesTests test, string name)
        {
            _test = test;
            var owners = 0;
            Client = new CoordinationClient(this, Settings, new(this, () => $"{name}{++owners}", InlineActors.Spawn)
            {
                StartThread = static run => run(),
                Continuations = TaskCreationOptions.None,
            });
        }

        public CoordinationClient Client { get; }

        public bool IsPaused { get; set; }

        public bool LosesGrants { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _test._now.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _alarms.Add(new Alarm(_alarms, _test._now + dueTime, () => callback(state)));
            return _alarms[^1];
        }

        public void FireTimers()
        {
            while (!IsPaused && _alarms.Find(alarm => alarm.DueAt <= _test._now) is { } due)
            {
                due.Dispose();
                due.Fire();
            }
        }

        public void ServeAll()
        {
            IsPaused = false;
            FireTimers();
            while (_requests.Exists(static request => request.IsReady()))
            {
                Serve(StepKind.Serve, 0);
                FireTimers();
            }
        }

        /// <summary>Serves any request, so that they overtake each other.</summary>
        public void Serve(StepKind how, int choice)
        {
            if (_requests.FindAll(static request => request.IsReady()) is not [_, ..] ready)
            {
                return;
            }

            var request = ready[choice % ready.Count];
            _requests.Remove(request);
            var deliver = how == StepKind.LoseRequest ? request.Fail : request.Apply();
            if (how == StepKind.ServeLate)
            {
                _requests.Add((() => deliver, request.Fail, static () => true));
            }
            else
            {
                (how == StepKind.LoseResponse ? request.Fail : deliver)();
            }
        }

        public Task<CoordinationResult> ApplyAsync(CoordinationCommand command, TimeSpan timeout, CancellationToken token) =>
            SendAsync(() => CoordinationJson.ReadResult(_test.Apply(command)), static () => true);

        public Task<(ReadOnlyMemory<byte> Result, long Revision)> ReadAsync(CoordinationQuery query, CancellationToken token) =>
            SendAsync(() => ((ReadOnlyMemory<byte>)_test.Query(query), _test._index), static () => true);

        public Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken token)
        {
            var end = _test._now + TimeSpan.FromSeconds(1);
            return SendAsync(Take, () => _test._now >= end || !Take().Changes.IsEmpty);

            ChangesRead Take()
            {
                var changes = new List<KeyChange>();
                _test._feed.Take(after + 1, key, int.MaxValue, changes, out _, out var next);
                return new ChangesRead(next, LosesGrants ? [] : [.. changes]);
            }
        }

        private Task<T> SendAsync<T>(Func<T> apply, Func<bool> isReady)
        {
            var response = new TaskCompletionSource<T>();
            var lost = new RaftRequestException(new DeadlineExceeded(RaftOutcome.Unknown, 1, "lost"));
            _requests.Add((Apply, () => response.SetException(lost), isReady));
            return response.Task;

            Action Apply()
            {
                var result = apply();
                return () => response.SetResult(result);
            }
        }
    }

    private sealed class Alarm(List<Alarm> alarms, TimeSpan dueAt, Action fire) : ITimer
    {
        public TimeSpan DueAt => dueAt;

        public void Fire() => fire();

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException("timers fire once");

        public void Dispose() => alarms.Remove(this);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
