namespace Raft.Tests.Tables.Tables;

/// <summary>
/// Takes random steps on a table and on a dictionary, and compares all that they return. The model of a loop lists its rows at
/// the start, and skips those that are removed or elsewhere at their turn.
/// </summary>
internal sealed class RandomHandler(Yard yard, Dictionary<int, Crate> committed, Random random)
{
    private const int KeyCount = 16;
    private const int ValueCount = 4;
    private const int MaxDepth = 3;

    private readonly Dictionary<int, Row> _model =
        committed.ToDictionary(static row => row.Key, static row => new Row { Value = row.Value.Copy() });

    // Every object that the handler has got, also those of rows that it has since removed or replaced.
    private readonly List<(Crate Actual, Crate Expected)> _held = [];
    private int _stepsLeft = random.Next(10, 80);

    /// <summary>Returns the rows that the table must have afterwards.</summary>
    public Dictionary<int, Crate> Run()
    {
        while (_model.Count < KeyCount / 2)
        {
            Assign(random.Next(KeyCount), CreatePair());
        }

        while (_stepsLeft > 0)
        {
            Step(random.Next(KeyCount), depth: 0);
        }

        return _model.ToDictionary(static row => row.Key, static row => row.Value.Value);
    }

    public void CompareAll()
    {
        Require("saved count", _model.Count, yard.Data.Count);
        CompareKeys("saved index", yard.ByRank.Keys, Expect(static (_, crate) => crate.Rank));
        CompareKeys("saved index", yard.ByWeight.Keys, Expect(static (_, crate) => crate.Weight));
        CompareKeys("saved index", yard.ByLoad!.Keys, ExpectEach(LoadsOf));
        CompareKeys("saved table", yard.Data.Select(Hold), Expect(static (key, _) => key));
    }

    private static void Require<T>(string subject, T expected, T actual) =>
        Assert.True(Equals(expected, actual), $"{subject}: expected '{expected}', but got '{actual}'");

    private static void CompareKeys(string subject, IEnumerable<int> actual, IEnumerable<int> expected) =>
        Require(subject, string.Join(' ', expected), string.Join(' ', actual));

    private void Step(int current, int depth)
    {
        _stepsLeft--;
        var key = random.Next(2) == 0 ? current : random.Next(KeyCount);
        switch (random.Next(13))
        {
            case 0:
                Assign(key, CreatePair());
                break;
            case 1:
                Require("removal", _model.Remove(key), yard.Data.Remove(key));
                break;
            case 2 when _model.Remove(key, out var moved):
                Require("removal", true, yard.Data.Remove(key, out var crate));
                Assign(random.Next(KeyCount), (crate!, moved.Value));
                break;
            case 3 or 4 when _model.ContainsKey(key):
                Hold(new(key, yard.Data[key]));
                Change(_held[^1]);
                break;
            case 5 or 6 when _held.Count > 0:
                Change(_held[random.Next(_held.Count)]);
                break;
            case 7 when _held.Count > 0:
                Assign(key, _held[random.Next(_held.Count)]);
                break;
            case 8:
                LookUp(random.Next(ValueCount));
                break;
            case 9 when depth < MaxDepth:
                Loop("table", yard.Data, static (key, _) => [key], KeyCount, depth);
                break;
            case 10 when depth < MaxDepth:
                Loop("index", yard.ByRank, static (_, crate) => [crate.Rank], ValueCount, depth);
                break;
            case 11 when depth < MaxDepth:
                Loop("index", yard.ByWeight, static (_, crate) => [crate.Weight], 2 * ValueCount, depth);
                break;
            case 12 when depth < MaxDepth:
                Loop("index", yard.ByLoad!, LoadsOf, ValueCount, depth);
                break;
        }
    }

    private void LookUp(int value)
    {
        CompareKeys("lookup", yard.ByRank[value].Keys, Expect((_, crate) => crate.Rank == value ? value : null));
        Require("lookup", _model.Values.Any(row => row.Value.Weight == value), yard.ByWeight.Contains(value));
        var loads = _model.Values.SelectMany(static row => row.Value.Bins, static (_, bin) => bin.Load);
        CompareKeys("values", yard.ByLoad!.DistinctValues, loads.Distinct().Order());
    }

    private void Loop<T>(string name, RowRange<T, int, Crate> all, Func<int, Crate, int?[]> positionsOf, int size, int depth)
    {
        var first = random.Next(size / 2);
        var end = first + 1 + random.Next(size);
        var isReversed = random.Next(2) == 0;
        var range = (isReversed ? all.Reverse() : all).From((T)(object)first).Before((T)(object)end);
        var keys = ExpectEach((key, crate) => [.. positionsOf(key, crate).Where(at => at >= first && at < end)], isReversed);
        if (random.Next(6) == 0)
        {
            CompareKeys($"pages of {name}", ReadPages(range), keys);
            return;
        }

        using var expected = keys.GetEnumerator();
        var rows = random.Next(3) switch
        {
            0 => range.Keys,
            1 => range.Select(Hold),
            _ => range.Keys.Zip(range.Values, KeyValuePair.Create).Select(Hold),
        };
        foreach (var key in rows)
        {
            Require<int?>($"loop over {name}", expected.MoveNext() ? expected.Current : null, key);
            for (var steps = random.Next(4); steps > 0 && _stepsLeft > 0; steps--)
            {
                Step(key, depth + 1);
            }

            if (random.Next(12) == 0)
            {
                return;
            }
        }

        Require($"end of loop over {name}", false, expected.MoveNext());
    }

    private List<int> ReadPages<T>(RowRange<T, int, Crate> range)
    {
        var keys = new List<int>();
        string? cursor = null;
        do
        {
            (var rows, cursor) = range.Page(cursor, random.Next(1, 4));
            keys.AddRange(rows.Select(Hold));
        }
        while (cursor is not null);

        return keys;
    }

    private static int?[] LoadsOf(int key, Crate crate) => [.. crate.Bins.Select(static bin => bin.Load).Distinct()];

    private IEnumerable<int> Expect(Func<int, Crate, int?> positionOf) => ExpectEach((key, crate) => [positionOf(key, crate)]);

    private IEnumerable<int> ExpectEach(Func<int, Crate, int?[]> positionsOf, bool isReversed = false)
    {
        var ordered = _model
            .SelectMany(one => positionsOf(one.Key, one.Value.Value), static (one, at) => (Position: at, one.Key, Row: one.Value))
            .Where(static one => one.Position is not null)
            .OrderBy(static one => (one.Position, one.Key));
        var atStart = (isReversed ? ordered.Reverse() : ordered).ToList();
        return atStart
            .Where(one => _model.GetValueOrDefault(one.Key) == one.Row)
            .Where(one => positionsOf(one.Key, one.Row.Value).Contains(one.Position))
            .Select(static one => one.Key);
    }

    private int Hold(KeyValuePair<int, Crate> row)
    {
        var expected = _model.GetValueOrDefault(row.Key)?.Value;
        Require("value", expected?.ToString(), row.Value.ToString());
        _held.Add((row.Value, expected!));
        return row.Key;
    }

    private (Crate Actual, Crate Expected) CreatePair()
    {
        var crate = new Crate { Rank = random.Next(ValueCount), Bins = [new() { Load = random.Next(ValueCount) }] };
        _held.Add((crate, crate.Copy()));
        return _held[^1];
    }

    private void Assign(int key, (Crate Actual, Crate Expected) pair)
    {
        yard.Data[key] = pair.Actual;
        _model.TryAdd(key, new Row { Value = pair.Expected });
        _model[key].Value = pair.Expected;
    }

    private void Change((Crate Actual, Crate Expected) pair)
    {
        var value = random.Next(ValueCount);
        Action<Crate> change = random.Next(9) switch
        {
            0 => static crate => crate.Rank = null,
            1 => crate => crate.Bins[^1].Load = value,
            2 => crate => crate.Bins[0] = new Bin { Load = value },
            3 => crate => crate.Bins.Add(new Bin { Load = value }),
            4 => static crate => crate.Bins.RemoveRange(1, crate.Bins.Count - 1),
            5 => crate => crate.Extras["lid"] = value,
            _ => crate => crate.Rank = value,
        };
        change(pair.Actual);
        change(pair.Expected);
    }

    /// <summary>A row keeps its identity when it is assigned, but not when it is removed and added again.</summary>
    private sealed class Row
    {
        public required Crate Value { get; set; }
    }
}
