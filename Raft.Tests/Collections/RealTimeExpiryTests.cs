using CsCheck;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Collections;

/// <summary>Tests the store from the level on at which a write's time also runs during an outage.</summary>
public sealed class RealTimeExpiryTests
{
    private const long Minute = 60_000;
    private const long Hour = 60 * Minute;

    private static readonly long[] ClockErrors = [-Hour, -300, 0, 300, Hour];

    private static readonly Gen<Step> AnyStep = Gen.Select(
        Gen.Enum<StepKind>(), Gen.Byte[0, 3], Gen.Long[1, 40], Gen.Long[0, 15], Gen.Int[0, 4],
        static (kind, key, minutes, pause, error) =>
            new Step(kind, key, minutes * Minute, pause * Minute / 4, ClockErrors[error]));

    private KeyValueStateMachine _machine = new();
    private int _level = GroupLevel.RealTimeExpiry;
    private long _logTime = 5_000;
    private long _realTime = 1_800_000_000_000;
    private long _revision;

    private enum StepKind
    {
        Put,
        Increment,
        PutKeeping,
        Renew,
        Expire,
        ReadClocks,
        Outage,
        Restart,
        Restore,
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void With_right_clocks_each_key_ends_exactly_at_its_time() => AnyStep.Array[0, 60].TryEach(static steps =>
        new RealTimeExpiryTests().Run(steps, hasWrongClock: false));

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void With_a_wrong_clock_no_key_ends_early() => AnyStep.Array[0, 60].TryEach(static steps =>
        new RealTimeExpiryTests().Run(steps, hasWrongClock: true));

    [Fact]
    public void Outage_that_a_slow_clock_hides_counts_later_and_not_for_a_key_written_meanwhile()
    {
        ReadClocks();
        Apply(Put(1, 30 * Minute));
        _realTime += 10 * Minute;
        ReadClocks(error: -Hour);
        Apply(Put(2, 30 * Minute));

        ReadClocks();
        Assert.Equal((20 * Minute, 30 * Minute), (TimeLeftOf(1), TimeLeftOf(2)));

        _realTime += 25 * Minute;
        Assert.Equal(1, ReadClocks());
        Assert.Equal((null, 5 * Minute), (TimeLeftOf(1), TimeLeftOf(2)));
    }

    [Theory]
    [InlineData(10, 0, 20L)]
    [InlineData(40, 0, null)]
    [InlineData(70, -Hour, 20L)]
    [InlineData(100, -Hour, null)]
    public void Later_outage_counts_for_a_key_written_while_the_clocks_disagreed(long minutes, long error, long? minutesLeft)
    {
        ReadClocks();
        Apply(Put(1, 9 * Hour));
        _realTime += Minute;
        ReadClocks(error: -Hour);
        Apply(Put(2, 30 * Minute));

        _realTime += minutes * Minute;
        ReadClocks(error);
        Reload();

        Assert.Equal(minutesLeft * Minute, TimeLeftOf(2));
    }

    [Fact]
    public void Clocks_that_go_back_and_forward_again_end_no_key()
    {
        ReadClocks();
        Apply(Put(1, Minute));

        _realTime -= Hour;
        ReadClocks();
        _realTime += Hour;
        ReadClocks();

        Assert.Equal(Minute, TimeLeftOf(1));
    }

    [Fact]
    public void Key_from_below_the_level_keeps_its_grace_and_its_format()
    {
        _level = GroupLevel.RealTimeExpiry - 1;
        Apply(Put(1, Minute));
        Assert.Equal("key-value/4", ((ICanonicalSnapshot)_machine.TakeSnapshot()).Format);

        _level = GroupLevel.RealTimeExpiry;
        ReadClocks();
        _realTime += Hour;
        ReadClocks();

        Assert.Equal(Minute, TimeLeftOf(1));
        Assert.Equal("key-value/5", ((ICanonicalSnapshot)_machine.TakeSnapshot()).Format);
    }

    [Theory]
    [InlineData(GroupLevel.RealTimeExpiry - 1, null, null)]
    [InlineData(GroupLevel.RealTimeExpiry - 1, false, null)]
    [InlineData(GroupLevel.RealTimeExpiry - 1, true, Minute)]
    [InlineData(GroupLevel.RealTimeExpiry, null, Minute)]
    [InlineData(GroupLevel.RealTimeExpiry, false, null)]
    [InlineData(GroupLevel.RealTimeExpiry, true, Minute)]
    public void Conditional_write_without_a_time_is_refused_unless_it_chooses(int level, bool? keeps, long? expected)
    {
        _level = level;
        var isRefused = keeps is null && level == GroupLevel.RealTimeExpiry;
        foreach (var others in (int[])[0, 1, 9])
        {
            var put = Put(1, 0) with { Condition = KeyValueCondition.VersionIs(Apply(Put(1, Minute)).Version) };
            put = keeps is { } choice ? put.WithExpiryChoice(choice) : put;
            var permanent = Enumerable.Range(100, others).Select(static key => Put((byte)key, 0) with { IsPermanent = true });

            var result = others == 0 ? Apply(put) : Apply(PermanentPuts.CreateTransaction([.. permanent, put]));

            Assert.Equal(isRefused, result.LacksExpiryChoice);
            Assert.Equal(expected, TimeLeftOf(1));
            Assert.Equal(isRefused, Read(1).Version == put.Condition.Version);
            Assert.Equal(others > 0 && !isRefused, Read(100).Exists);
        }
    }

    private static KeyValueCommand Put(byte key, long timeToLive) =>
        KeyValueCommand.Put(new[] { key }, "0"u8.ToArray()) with { TimeToLive = timeToLive };

    private void Run(Step[] steps, bool hasWrongClock)
    {
        // The time that each key has left, and whether an outage counts for it.
        var model = new Dictionary<byte, (long Left, bool IsWritten)>();
        ReadClocks();
        foreach (var step in steps)
        {
            _logTime += step.Pause;
            Pass(step.Pause, isOutage: false);
            var error = hasWrongClock ? step.ClockError : 0;
            var exists = Read(step.Key).Exists;
            switch (step.Kind)
            {
                case StepKind.Put:
                    Apply(Put(step.Key, step.Time));
                    model[step.Key] = (step.Time, IsWritten: true);
                    break;
                case StepKind.Increment:
                    Apply(new Apply(new KeyIncrement(new[] { step.Key }, 1, step.Time).Encode()));
                    model[step.Key] = exists ? model[step.Key] : (step.Time, IsWritten: true);
                    break;
                case StepKind.PutKeeping:
                    Apply(Put(step.Key, KeyValueCommand.KeepTimeToLive));
                    break;
                case StepKind.Renew when exists:
                    Apply(KeyValueCommand.Renew(new[] { step.Key }, step.Time));
                    model[step.Key] = (step.Time, IsWritten: false);
                    break;
                case StepKind.Expire when ((ITimedStateMachine)_machine).Next is { } next:
                    Apply(new Apply(next.Command));
                    Assert.False(((ITimedStateMachine)_machine).Next?.LogTime <= _logTime);
                    break;
                case StepKind.ReadClocks or StepKind.Outage:
                    Pass(step.Kind == StepKind.Outage ? step.Time : 0, isOutage: true);
                    ReadClocks(error);
                    break;
                case StepKind.Restart:
                    Reload();
                    break;
                case StepKind.Restore:
                    Reload();
                    Pass(step.Time, isOutage: true);
                    var epoch = new Epoch(EpochCause.Restore, ++_revision, 0, _logTime + Hour) { BackupLogTime = _logTime };
                    _machine.OnEpochStarted(epoch);
                    _logTime += Hour;
                    ReadClocks(error);
                    break;
            }

            foreach (var (key, (left, isWritten)) in model)
            {
                var actual = TimeLeftOf(key) ?? -1;
                var expected = Math.Max(left, -1);
                Assert.InRange(actual, expected, hasWrongClock && isWritten ? long.MaxValue : expected);
            }

            var range = Query<KeyValueQueryResult.Range>(KeyValueQuery.Range(default, default, 9) with { WantsDeadlines = true });
            Assert.InRange(range.RealTime!.Value, hasWrongClock ? 0 : _realTime, _realTime);
            Assert.Equal(range.Entries.Length, Query<KeyValueQueryResult.Usage>(KeyValueQuery.Usage()).KeyCount);
            foreach (var entry in range.Entries)
            {
                var (left, isWritten) = model[entry.Key.Span[0]];
                Assert.Equal(isWritten, entry.Deadline is not null);
                Assert.InRange(entry.Deadline - _realTime ?? left, left, hasWrongClock ? long.MaxValue : left);
            }
        }

        void Pass(long time, bool isOutage)
        {
            _realTime += time;
            foreach (var (key, stored) in model.Where(pair => pair.Value.IsWritten || !isOutage).ToList())
            {
                model[key] = stored with { Left = stored.Left - time };
            }
        }
    }

    /// <summary>Records the clocks of two voters, of which one may be wrong.</summary>
    private long ReadClocks(long error = 0) =>
        ((IClockObserver)_machine).OnClocksRead(_logTime, new(_realTime + Math.Min(0, error), _realTime + Math.Max(0, error)));

    private void Reload()
    {
        var blocks = _machine.TakeSnapshot().Blocks();
        _machine = new KeyValueStateMachine();
        using var restore = _machine.BeginRestore();
        foreach (var block in blocks)
        {
            restore.Add(block);
        }

        restore.Complete();
    }

    private KeyValueResult Apply(KeyValueCommand command) => Apply(PermanentPuts.CreateRequest(command));

    private KeyValueResult Apply(Apply request)
    {
        var command = new Command(++_revision, 1, (byte[])request.Command, null, request.Extensions, 0);
        return KeyValueResult.Decode((byte[])_machine.Apply(command with { LogTime = _logTime, Level = _level })!)!;
    }

    private long? TimeLeftOf(byte key) => Read(key).TimeToLive;

    private KeyValueQueryResult.Value Read(byte key) => Query<KeyValueQueryResult.Value>(KeyValueQuery.Get(new[] { key }));

    private T Query<T>(KeyValueQuery query)
        where T : KeyValueQueryResult
    {
        ((ITimedStateMachine)_machine).UseClock(() => new(_logTime, _logTime, _level));
        return (T)KeyValueQueryResult.Decode((byte[])_machine.Query(query.Encode())!)!;
    }

    private sealed record Step(StepKind Kind, byte Key, long Time, long Pause, long ClockError);
}
