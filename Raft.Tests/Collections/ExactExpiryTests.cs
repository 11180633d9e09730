using System.Text;
using CsCheck;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Tests.Infrastructure;
using static Raft.Collections.StateMachine.KeyValueResultKind;

namespace Raft.Tests.Collections;

/// <summary>Tests the store from the level on at which a key is absent as soon as its time has passed.</summary>
public sealed class ExactExpiryTests
{
    private const int Quota = 3 * 220;

    private static readonly Gen<Step> AnyStep = Gen.Select(
        Gen.Enum<StepKind>(), Gen.Int[0, 3], Gen.Long[0, 40], Gen.Long[0, 15], Gen.Long[-3, 6],
        static (kind, key, timeToLive, pause, number) => new Step(kind, $"{key / 2}{key % 2}", timeToLive, pause, number));

    private readonly ChangeFeed _feed = new(1 << 26);
    private KeyValueStateMachine _machine;
    private int _level = GroupLevel.ExactExpiry;
    private long _logTime = 5_000;
    private long _revision;

    public ExactExpiryTests() => _machine = Attach(new KeyValueStateMachine(_feed));

    private enum StepKind
    {
        Put,
        PutText,
        Add,
        AddInTransaction,
        Renew,
        Delete,
        DeletePrefix,
        Increment,
        Expire,
        Barrier,
        Restart,
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Commands_reads_and_quota_match_a_model_that_drops_a_key_at_its_time() =>
        AnyStep.Array[0, 60].TryEach(static steps => new ExactExpiryTests().Run(steps));

    [Fact]
    public void New_commands_below_their_level_get_the_result_of_the_previous_release()
    {
        _level = GroupLevel.ExactExpiry - 1;
        var expected = new KeyValueResult(
            Malformed, Existed: false, Version: 0, "the bytes are not a command of format 2 within the store's limits");

        foreach (var command in new[] { new KeyIncrement(Bytes("a"), 1).Encode(), new PrefixDeletion(Bytes("a")).Encode() })
        {
            Assert.Equal(expected, Apply(command));
            Assert.Equal(GroupLevel.ExactExpiry, ((ILevelRule)_machine).LevelOf((ReadOnlyMemory<byte>)command));
        }
    }

    [Theory]
    [InlineData(long.MaxValue, 1)]
    [InlineData(long.MinValue, -1)]
    public void Increment_that_would_overflow_changes_nothing(long start, long delta)
    {
        Apply(new KeyIncrement(Bytes("a"), start).Encode());

        var result = Apply(new KeyIncrement(Bytes("a"), delta).Encode());

        Assert.Equal((OutOfRange, start), (result.Kind, result.Number));
    }

    [Fact]
    public void Deletion_of_too_many_keys_changes_nothing_unless_it_may_delete_a_part()
    {
        PutMany("a", 1001, timeToLive: 0);

        Assert.Equal((PrefixHasMore, 0), Delete(allowsPart: false));
        Assert.Equal((PrefixHasMore, 1000), Delete(allowsPart: true));
        Assert.Equal((PrefixDeleted, 1), Delete(allowsPart: false));

        (KeyValueResultKind, long) Delete(bool allowsPart) =>
            Apply(new PrefixDeletion(Bytes("a"), allowsPart).Encode()) is var result ? (result.Kind, result.Number) : default;
    }

    [Fact]
    public void Deletions_keep_up_with_writes_that_outnumber_a_batch()
    {
        for (var round = 0; round < 12; round++)
        {
            _logTime += 10;
            PutMany($"{round}/", 5000, timeToLive: 5);
            var due = ((ITimedStateMachine)_machine).Next!;
            for (var repeat = 0; repeat < due.Repeats; repeat++)
            {
                Apply((byte[])due.Command);
            }
        }

        _level = GroupLevel.First;
        Assert.Equal(5000, Query<KeyValueQueryResult.Count>(KeyValueQuery.Count()).KeyCount);
    }

    [Fact]
    public void Overdue_keys_that_nothing_deletes_are_bounded()
    {
        var value = new byte[KeyValueLimits.MaxValueBytes];
        var written = Enumerable.Range(0, 200).TakeWhile(number =>
        {
            _logTime += 2;
            return Apply(KeyValueCommand.Put(Bytes($"{number}"), value) with { TimeToLive = 1 }).Kind == Written;
        });

        Assert.Equal(127, written.Count());
    }

    [Fact]
    public void Later_page_names_the_keys_that_have_become_absent_since_the_previous_one()
    {
        PutMany("a", 1, timeToLive: 5);
        PutMany("b", 1, timeToLive: 20);
        PutMany("c", 1500, timeToLive: 0);
        _logTime += 10;
        var first = Query<KeyValueQueryResult.Page>(KeyValueQuery.Page(default, default));
        _logTime += 20;

        var next = KeyValueQuery.Page(default, first.Entries[^1].Key) with { Since = first.Time };
        var second = Query<KeyValueQueryResult.Page>(next);

        Assert.Equal("b0", Text(first.Entries[0].Key));
        Assert.Equal(["b0"], second.Overdue.Select(Text));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static long UsageOf(IEnumerable<Stored> entries) =>
        entries.Sum(static entry => 2 + entry.Value.Length + (entry.ExpiresAt is null ? 160 : 216));

    private void Run(Step[] steps)
    {
        Apply((byte[])KeyValueQuota.CreateRequest(Quota).Command);
        var model = new SortedDictionary<string, Stored>(StringComparer.Ordinal);
        var expiries = 0;
        foreach (var step in steps)
        {
            _logTime += step.Pause;
            expiries += model.Where(pair => pair.Value.ExpiresAt < _logTime).ToList().Count(pair => model.Remove(pair.Key));
            Take(step, model);

            var range = Query<KeyValueQueryResult.Range>(KeyValueQuery.Range(default, default, 10)).Entries;
            Assert.Equal(
                model.Select(pair => (pair.Key, pair.Value.Value, pair.Value.ExpiresAt - _logTime)),
                range.Select(static entry => (Text(entry.Key), Text(entry.Value), entry.TimeToLive)));
            var found = Query<KeyValueQueryResult.Value>(KeyValueQuery.Get(Bytes(step.Key)));
            Assert.Equal(model.ContainsKey(step.Key), found.Exists);
            Assert.Equal(new(model.Count, UsageOf(model.Values), Quota), Query<KeyValueQueryResult.Usage>(KeyValueQuery.Usage()));
        }

        // A watch learns of each expiry once, also if a write came before the timed command.
        Take(new Step(StepKind.Expire, "00", 0, 0, 0), model);
        var changes = new List<KeyChange>();
        for (var from = 1L; from <= _feed.Last;)
        {
            var taken = new List<KeyChange>();
            _feed.Take(from, default, int.MaxValue, taken, out _, out from);
            changes.AddRange(taken);
        }

        Assert.Equal(expiries, changes.Count(static change => change.IsExpired));
    }

    private void Take(Step step, SortedDictionary<string, Stored> model)
    {
        var key = Bytes(step.Key);
        var current = model.GetValueOrDefault(step.Key);
        long? expiresAt = step.TimeToLive == 0 ? null : _logTime + step.TimeToLive;
        var value = step.Kind == StepKind.PutText ? "x" : $"{step.Number}";
        var put = KeyValueCommand.Put(key, Bytes(value)) with { TimeToLive = step.TimeToLive };
        var add = put with { Condition = KeyValueCondition.Absent };
        switch (step.Kind)
        {
            case StepKind.Put or StepKind.PutText:
                Assert.Equal(Store(new(value, expiresAt), Written), Apply(put).Kind);
                break;
            case StepKind.Add:
                Assert.Equal(current is null ? Store(new(value, expiresAt), Written) : ConditionFailed, Apply(add).Kind);
                break;
            case StepKind.AddInTransaction:
                var expected = current is null ? Store(new(value, expiresAt), Committed) : ConditionFailed;
                Assert.Equal(expected, Apply(KeyValueTransaction.Encode([add])).Kind);
                break;
            case StepKind.Renew when expiresAt is not null:
                var renewed = current is null ? ConditionFailed : Store(current with { ExpiresAt = expiresAt }, Committed);
                Assert.Equal(renewed, Apply(KeyValueCommand.Renew(key, step.TimeToLive)).Kind);
                break;
            case StepKind.Delete:
                Assert.Equal(model.Remove(step.Key), Apply(KeyValueCommand.Delete(key)).Existed);
                break;
            case StepKind.DeletePrefix:
                var count = model.Keys.Where(other => other[0] == step.Key[0]).ToList().Count(model.Remove);
                Assert.Equal(count, Apply(new PrefixDeletion(key.AsMemory(0, 1)).Encode()).Number);
                break;
            case StepKind.Increment:
                Increment();
                break;
            case StepKind.Expire when ((ITimedStateMachine)_machine).Next is { } next:
                Apply((byte[])next.Command);
                break;
            case StepKind.Restart:
                Restart();
                break;
        }

        void Increment()
        {
            var result = Apply(new KeyIncrement(key, step.Number, step.TimeToLive, Min: -4, Max: 12).Encode());
            if (!long.TryParse(current?.Value ?? "0", out var number))
            {
                Assert.Equal(NotANumber, result.Kind);
                return;
            }

            expiresAt = current?.ExpiresAt ?? expiresAt;
            if (number + step.Number is >= -4 and <= 12 and var sum)
            {
                Assert.Equal(Store(new($"{sum}", expiresAt), Incremented), result.Kind);
                number = sum;
            }
            else
            {
                Assert.Equal(OutOfRange, result.Kind);
                Store(current! with { ExpiresAt = expiresAt }, OutOfRange);
            }

            if (result.Refusal is null)
            {
                Assert.Equal((number, model[step.Key].ExpiresAt - _logTime), (result.Number, result.TimeToLive));
            }
        }

        KeyValueResultKind Store(Stored entry, KeyValueResultKind success)
        {
            var usage = UsageOf(model.Where(pair => pair.Key != step.Key).Select(static pair => pair.Value).Append(entry));
            if (usage > Math.Max(Quota, UsageOf(model.Values)) && (step.Kind != StepKind.Increment || current is null))
            {
                return KeyValueResultKind.QuotaExceeded;
            }

            model[step.Key] = entry;
            return success;
        }
    }

    private void Restart()
    {
        var blocks = _machine.TakeSnapshot().Blocks();
        _machine = Attach(new KeyValueStateMachine(_feed));
        using var restore = _machine.BeginRestore();
        foreach (var block in blocks)
        {
            restore.Add(block);
        }

        restore.Complete();
    }

    private void PutMany(string prefix, int count, long timeToLive)
    {
        foreach (var numbers in Enumerable.Range(0, count).Chunk(KeyValueLimits.MaxTransactionKeys))
        {
            var puts = numbers.Select(number => KeyValueCommand.Put(Bytes($"{prefix}{number}"), default));
            Apply(KeyValueTransaction.Encode(puts.Select(put => put with { TimeToLive = timeToLive })));
        }
    }

    private KeyValueStateMachine Attach(KeyValueStateMachine machine)
    {
        ((ITimedStateMachine)machine).UseClock(() => new(_logTime, _logTime, _level));
        return machine;
    }

    private KeyValueResult Apply(KeyValueCommand command) => Apply(KeyValueCommandCodec.Encode(command));

    private KeyValueResult Apply(byte[] command) => KeyValueResult.Decode(
        (byte[])_machine.Apply(new Command(++_revision, 1, command, null, default, 0) { LogTime = _logTime, Level = _level })!)!;

    private T Query<T>(KeyValueQuery query)
        where T : KeyValueQueryResult => (T)KeyValueQueryResult.Decode((byte[])_machine.Query(query.Encode())!)!;

    private sealed record Step(StepKind Kind, string Key, long TimeToLive, long Pause, long Number);

    private sealed record Stored(string Value, long? ExpiresAt);
}
