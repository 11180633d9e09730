using System.Text.Json;
using Raft.Actors.Api.Json;

namespace Raft.Tests.Snapshots;

/// <summary>A JSON snapshot is serialized later, so no change of the state may reach its copy.</summary>
public sealed class PlainDataTests
{
    [Fact]
    public void Copy_shares_only_what_cannot_change()
    {
        var cell = new Cell();
        var state = new State([cell], [cell], new() { [1] = [2] }, new() { [1] = new(cell) }, [3], [4], [new("a")]);
        var before = JsonSerializer.Serialize(state);

        var copy = (State)PlainData.Copy(state)!;
        cell.Value++;
        state.List.Clear();
        state.Lists[1].Add(3);
        state.Sorted.Clear();
        state.Set.Clear();
        state.Bytes[0]++;

        Assert.Equal(before, JsonSerializer.Serialize(copy));
        Assert.Same(state.Names, copy.Names);
    }

    [Fact]
    public void Types_that_could_hide_a_mutable_part_are_not_copied()
    {
        Assert.Null(PlainData.Copy<IReadOnlyList<int>>([1]));
        Assert.Null(PlainData.Copy(ImmutableList.Create(new Cell())));
        Assert.Null(PlainData.Copy(ImmutableList.CreateBuilder<int>()));
        Assert.Null(PlainData.Copy(new HashSet<Cell>()));
        Assert.Null(PlainData.Copy(new ReadOnlyMemory<byte>([1])));
        Assert.Null(PlainData.Copy(new Chain(1, null)));
    }

    private sealed class Cell
    {
        public int Value { get; set; }
    }

    private sealed record Name(string Text);

    private sealed record Chain(int Value, Chain? Next);

    private readonly record struct Holder(Cell Cell);

    private sealed record State(
        Cell[] Array,
        List<Cell> List,
        Dictionary<int, List<int>> Lists,
        SortedDictionary<int, Holder> Sorted,
        HashSet<int> Set,
        byte[] Bytes,
        ImmutableList<Name> Names);
}
