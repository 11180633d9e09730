using System.Linq.Expressions;
using Raft.Tables.Tables;

namespace Raft.Tests.Tables.Tables;

public sealed class ObjectSnapshotsTests
{
    private interface IRated
    {
        double? Rate { get; }
    }

    [Fact]
    public void Change_of_anything_that_an_index_reads_is_found()
    {
        Expression<Func<Order, int>> compiled = static order => order.Bin.Load;

        AssertFound(static order => order.Rate, static order => order.Rate = 1);
        AssertFound(static order => ((IRated)order).Rate, static order => order.Rate = 1);
        AssertFound(static order => (order.Customer, order.Bin.Load), static order => order.Bin.Load++);
        AssertFound(static order => order.Bin, static order => order.Bin.Load++);
        AssertFound(static order => $"{order.Bin}", static order => order.Bin.Load++);
        AssertFound(compiled.Compile(), static order => order.Bin.Load++);
        AssertFound(static order => order.Pair.Bin.Load, static order => order.Pair.Bin.Load++);
        AssertFound(static order => order.Days[0], static order => order.Days[0] = DayOfWeek.Friday);
        AssertFound(static order => order.Tags.Contains("a"), static order => order.Tags.Add("a"));
    }

    [Fact]
    public void Change_that_an_index_reads_through_an_immutable_base_class_is_found() =>
        AssertFound(static order => order.IsEmpty, static order => order.Bin.Load++);

    [Fact]
    public void Index_of_read_only_properties_needs_no_snapshot()
    {
        var inputs = IndexInputs.Of(static (Order order) => (order.Customer.ToUpperInvariant(), order.Pair.Number));

        Assert.Empty(ObjectLayout.FindMutableObjects(new Order("ann"), inputs)!);
    }

    private static void AssertFound<T>(Func<Order, T> index, Action<Order> change)
    {
        var order = new Order("ann");
        var snapshots = new ObjectSnapshots(IndexInputs.Of(index));
        Assert.True(snapshots.TryAdd(new TrackedRow(default, order, RowState.Loaded)));
        Assert.Empty(snapshots.FindChanged());

        change(order);

        Assert.NotEmpty(snapshots.FindChanged());
    }

    private record Document
    {
        public virtual bool IsEmpty => true;
    }

    private sealed record Order(string Customer) : Document, IRated
    {
        public override bool IsEmpty => Bin.Load == 0;

        public double? Rate { get; set; } = double.NaN;

        public Bin Bin { get; } = new();

        public (int Number, Bin Bin) Pair { get; } = (1, new());

        public DayOfWeek[] Days { get; } = [DayOfWeek.Monday];

        public SortedSet<string> Tags { get; } = ["b"];
    }
}
