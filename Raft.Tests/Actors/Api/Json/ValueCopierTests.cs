using System.Text.Json;
using Raft.Actors.Api.Json;

namespace Raft.Tests.Actors.Api.Json;

/// <summary>A JSON snapshot is serialized later, so no change of the state may reach its copy.</summary>
public sealed class ValueCopierTests
{
    private static readonly JsonSerializerOptions WithFields = new() { IncludeFields = true };

    [Fact]
    public void Copy_shares_only_what_cannot_change()
    {
        var cell = new Cell();
        byte[] bytes = [4];
        byte[] sliced = [5];
        var state = new State(
            [cell], [cell], new() { [1] = [2] }, new() { [1] = new(cell) }, [3], bytes, [new("a")],
            [cell], [cell], sliced, (1, cell));
        var before = JsonSerializer.Serialize(state, WithFields);

        var copy = (State)ValueCopier.TryCopy(state)!;
        cell.Value++;
        state.List.Clear();
        state.Lists[1].Add(3);
        state.Sorted.Clear();
        state.Set.Clear();
        bytes[0]++;
        sliced[0]++;

        Assert.Equal(before, JsonSerializer.Serialize(copy, WithFields));
        Assert.Same(state.Names, copy.Names);
        Assert.Same(copy.Array[0], copy.Sorted[1].Cell);
    }

    [Fact]
    public void Value_with_a_part_that_may_read_the_state_later_is_not_copied()
    {
        List<int> items = [1];

        Assert.Null(ValueCopier.TryCopy(items.Where(static item => item > 0)));
        Assert.Null(ValueCopier.TryCopy(new Dictionary<int, int>().Keys));
        Assert.Null(ValueCopier.TryCopy(ImmutableList.CreateBuilder<int>()));
        Assert.Null(ValueCopier.TryCopy(Tuple.Create<Func<int>>(() => items.Count)));
    }

    private sealed class Cell
    {
        public int Value { get; set; }
    }

    private sealed record Name(string Text);

    private readonly record struct Holder(Cell Cell);

    private sealed record State(
        Cell[] Array,
        List<Cell> List,
        Dictionary<int, List<int>> Lists,
        SortedDictionary<int, Holder> Sorted,
        HashSet<int> Set,
        byte[] Bytes,
        ImmutableList<Name> Names,
        ImmutableList<Cell> Immutable,
        IReadOnlyList<Cell> Hidden,
        ReadOnlyMemory<byte> Memory,
        (int, Cell) Pair);
}
