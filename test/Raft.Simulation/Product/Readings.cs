using System.Text.Json;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.TestKit.World;
using Measure = (
    System.Int128? Integer, double? Double, float? Float, System.Half? Half, decimal? Decimal, System.TimeSpan? Duration,
    Raft.Simulation.Product.Trend? Trend);

namespace Raft.Simulation.Product;

/// <summary>An enum with a negative member, whose key ends with the highest byte.</summary>
internal enum Trend
{
    Falling = -1,
    Steady = 0,
    Rising = 1,
}

/// <summary>A row whose key is a signed number.</summary>
/// <param name="Number">The number in its key.</param>
/// <param name="Kind">The type in which the index stores that number; see <see cref="Readings.MeasureOf"/>.</param>
/// <param name="Sequence">The count of commands up to the one that has written it.</param>
internal sealed record Reading(long Number, int Kind, long Sequence)
{
    /// <summary>In the head row, the numbers of all other rows in ascending order.</summary>
    public long[] Present { get; init; } = [];

    /// <summary>In the head row, the numbers that its command has written or removed, in ascending order.</summary>
    public long[] Changed { get; init; } = [];
}

/// <summary>Adds, rewrites and removes several readings at random.</summary>
internal sealed record TakeReadings(string Key) : IRaftCommand;

/// <summary>Returns the head row's sequence; 0 before the first command.</summary>
internal sealed record GetSequence(string Key) : IRaftQuery<long>;

/// <summary>
/// Keeps a table with positive and negative keys, of which each command changes several. Its first row, the head, is a plain
/// model of the others. Handlers compare the order of the table and of its index with that model. A watcher, which often stops
/// between two changes of one command and resumes, compares the changes that it receives.
/// </summary>
internal sealed class Readings(TypedService service)
{
    public const string Table = nameof(Drawer<>.Readings);

    private const long Head = long.MinValue;
    private const int Kinds = 7;
    private const int UsualRows = 6;

    // Adding and then removing this many rows fills one response to a watcher.
    private const int BurstRows = 50;

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "readings");

    // The sequence of the last command whose changes the watcher has all received.
    private long _watchedSequence;

    private SimulatedCluster Cluster => service.Cluster;

    private string Key => service.Keys[0].Name;

    /// <summary>Returns the indexed value, which has one part for each encoding of signed numbers. Only one is set.</summary>
    public static Measure MeasureOf(Reading reading) => reading.Kind switch
    {
        0 => default(Measure) with { Integer = reading.Number },
        1 => default(Measure) with { Double = reading.Number / 4.0 },
        2 => default(Measure) with { Float = reading.Number / 4f },
        3 => default(Measure) with { Half = (Half)(reading.Number / 4f) },
        4 => default(Measure) with { Decimal = reading.Number / 100m },
        5 => default(Measure) with { Duration = new TimeSpan(reading.Number) },
        _ => default(Measure) with { Trend = (Trend)Math.Sign(reading.Number) },
    };

    public static long GetSequence(Table<(string, long), Reading> table, string key) =>
        table.GetValueOrDefault((key, Head))?.Sequence ?? 0;

    /// <summary>Handles a command. The comparisons read stored rows together with those that it has just changed.</summary>
    public void OnCommand(string key, Table<(string, long), Reading> table, TableIndex<Measure, (string, long), Reading> index)
    {
        var head = table.GetValueOrDefault((key, Head)) ?? new Reading(Head, Kind: 0, Sequence: 0);
        var sequence = head.Sequence + 1;
        var count = _random.Chance(0.02) ? BurstRows : 1 + _random.Next(3);
        var written = Enumerable.Range(0, count).Select(_ => DrawNumber()).ToHashSet();
        var older = head.Present.Where(number => !written.Contains(number)).ToList();
        var removed = older.OrderBy(_ => _random.NextBits()).Skip(UsualRows - Math.Min(count, UsualRows)).ToList();
        var kind = _random.Next(Kinds);
        foreach (var number in written)
        {
            table[(key, number)] = new Reading(number, kind, sequence);
        }

        removed.ForEach(number => HandlerCheck.Require(table.Remove((key, number)), $"a table has lost the key {number}"));
        long[] present = [.. older.Except(removed).Concat(written).Order()];
        table[(key, Head)] = head with { Sequence = sequence, Present = present, Changed = [.. written.Concat(removed).Order()] };
        CompareKeys(key, table, [Head, .. present]);
        CompareIndex(index, [.. present.Prepend(Head).Select(number => table[(key, number)])]);
    }

    public async Task RunAsync(RaftClient client)
    {
        while (!Cluster.IsHealed)
        {
            await service.TryCallAsync(() => client.ApplyAsync(new TakeReadings(Key), TimeSpan.FromSeconds(2)));
            await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(3)));
        }
    }

    /// <summary>Follows the changes until the watch reports that it cannot continue.</summary>
    public async Task WatchAsync(RaftClient client)
    {
        (_watchedSequence, var saved) = await client.ReadWithRevisionAsync(new GetSequence(Key));
        var received = new ReceivedChanges(_watchedSequence);
        while (true)
        {
            await foreach (var change in client.WatchAsync<(string, long), Reading>(Table, saved))
            {
                if (!received.TryAdd(change))
                {
                    Cluster.Report($"a watch skipped, repeated or reordered a change; {change} after {received}");
                    return;
                }

                saved = change.ResumeAfter;
                _watchedSequence = received.CompleteSequence;
                if (!Cluster.IsHealed && _random.Chance(received.IsInBurst ? 0.02 : 0.15))
                {
                    break;
                }
            }

            // The watcher is down for a while, and resumes from the revision that it has saved.
            Cluster.Coverage.Add(received.IsWithinCommand ? "watch resumed within a command" : "watch resumed after a command");
            received.OnResumed();
            await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(_random.Pick(0.1, 1, 10))));
        }
    }

    public string? FindUnfinished(TypedStateMachine machine)
    {
        var table = machine.Schema.Tables.Find(static table => table.Name == Table)!;
        var head = machine.Rows.Store.Seek(table.Keys.Encode((Key, Head), table.Prefix), SeekMode.At);
        var sequence = head is { } row ? JsonSerializer.Deserialize<Reading>(RowValue.Decode(row.Value).Json.Span)!.Sequence : 0;
        return sequence == _watchedSequence ? null : $"a watch is stalled; after command {_watchedSequence} of {sequence}";
    }

    private static void Compare<T>(IEnumerable<T> actual, IEnumerable<T> expected, string subject)
    {
        var found = actual.ToList();
        if (!found.SequenceEqual(expected))
        {
            HandlerCheck.Require(false, $"{subject}: found {string.Join(' ', found)}, not {string.Join(' ', expected)}");
        }
    }

    private static IEnumerable<long> NumbersOf(IEnumerable<(string Key, long Number)> keys) =>
        keys.Select(static key => key.Number);

    /// <summary>Draws a number of any length and sign. Half are next to a power of two, where a key's length changes.</summary>
    private long DrawNumber()
    {
        var magnitude = _random.Chance(0.5)
            ? (1L << _random.Pick(0, 1, 7, 8, 15, 16, 31, 32, 55, 62)) + _random.Between(-1, 1)
            : (long)(_random.NextBits() >> (1 + _random.Next(63)));
        return _random.Chance(0.6) ? -magnitude : magnitude;
    }

    private void CompareKeys(string key, Table<(string, long), Reading> table, long[] numbers)
    {
        var from = _random.Chance(0.5) ? _random.Pick<long>(numbers) : DrawNumber();
        var before = _random.Chance(0.5) ? _random.Pick<long>(numbers) : DrawNumber();
        var range = table.From((key, Math.Min(from, before))).Before((key, Math.Max(from, before)));
        var inRange = numbers.Where(number => number >= Math.Min(from, before) && number < Math.Max(from, before));
        Compare(NumbersOf(table.Prefix(key).Keys), numbers, "a table's keys are out of order");
        Compare(NumbersOf(range.Reverse().Keys), inRange.Reverse(), "a range of keys has other rows");
    }

    private void CompareIndex(TableIndex<Measure, (string, long), Reading> index, Reading[] rows)
    {
        // The rows are in the order of their keys, which this stable sort keeps for equal values.
        var sorted = rows.Select(static row => (Value: MeasureOf(row), row.Number)).OrderBy(static row => row.Value).ToList();
        var value = MeasureOf(_random.Pick<Reading>(rows));
        var equal = sorted.Where(row => row.Value.Equals(value));
        var above = sorted.Where(row => row.Value.CompareTo(value) >= 0);
        Compare(NumbersOf(index.Keys), sorted.Select(static row => row.Number), "an index is out of order");
        Compare(index.DistinctValues, sorted.Select(static row => row.Value).Distinct(), "an index has other values");
        Compare(NumbersOf(index[value].Keys), equal.Select(static row => row.Number), "an indexed value has other rows");
        Compare(NumbersOf(index.From(value).Keys), above.Select(static row => row.Number), "a range of an index has other rows");
    }

    /// <summary>A watcher's position. Each command's first change is its head row, which lists the others.</summary>
    private sealed class ReceivedChanges(long sequence)
    {
        private Reading _head = new(Head, Kind: 0, sequence);
        private long? _revision;
        private int _received;
        private bool _mayRepeat;

        public bool IsWithinCommand => _received < _head.Changed.Length;

        public bool IsInBurst => _head.Changed.Length > 2 * UsualRows;

        public long CompleteSequence => IsWithinCommand ? _head.Sequence - 1 : _head.Sequence;

        /// <summary>Allows the watch to repeat the changes of the command in which it has stopped.</summary>
        public void OnResumed() => _mayRepeat = true;

        /// <summary>Advances past a change, and returns whether it may come next.</summary>
        public bool TryAdd(Change<(string Key, long Number), Reading> change)
        {
            var isRepeat = _mayRepeat && change.Revision == _revision;
            _mayRepeat = false;
            if (change is { Key.Number: Head, Value: { } head })
            {
                var isNext = !IsWithinCommand && head.Sequence == _head.Sequence + 1 && !(change.Revision <= _revision);
                if (!isNext && !(isRepeat && head.Sequence == _head.Sequence))
                {
                    return false;
                }

                _head = head;
                _revision = change.Revision;
                _received = 0;
                return true;
            }

            var number = change.Key.Number;
            long? expected = _head.Present.Contains(number) ? _head.Sequence : null;
            if (!IsWithinCommand || number != _head.Changed[_received] || change.Revision != _revision
                || change.Value?.Sequence != expected || change.IsRemoved == expected.HasValue)
            {
                return false;
            }

            _received++;
            return true;
        }

        public override string ToString() =>
            $"{_received} of [{string.Join(' ', _head.Changed)}] in command {_head.Sequence} at revision {_revision}";
    }
}
