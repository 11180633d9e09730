using System.Text;

namespace Raft.Tests.Actors.Api.StateMachines;

public sealed class JsonSnapshotTests
{
    [Fact]
    public void Collection_added_since_the_snapshot_is_restored_as_empty()
    {
        using var snapshot = JsonSnapshot.Of(new Before(["nail"]));
        After? read = null;
        using var restore = JsonSnapshot.Restore<After>(state => read = state);
        foreach (var block in snapshot.Blocks())
        {
            restore.Add(block);
        }

        restore.Check();
        Assert.Null(read);
        restore.Complete();
        Assert.Equal(["nail"], read!.Items);
        Assert.Empty(read.Customers);
    }

    [Fact]
    public void State_type_of_which_no_value_can_be_read_is_rejected()
    {
        Assert.Throws<NotSupportedException>(() => JsonSnapshot.Of(new int[1, 1]));
        Assert.Throws<NotSupportedException>(() => JsonSnapshot.Restore<int[,]>(static _ => { }));
    }

    [Fact]
    public void Invalid_snapshot_is_rejected_before_the_state_is_replaced()
    {
        using var restore = JsonSnapshot.Restore<Before>(static _ => Assert.Fail("the invalid state was restored"));
        restore.Add(Encoding.UTF8.GetBytes("{\"Items\":3}"));
        Assert.ThrowsAny<Exception>(restore.Check);
    }

    private sealed record Before(List<string> Items);

    private sealed record After(List<string> Items, Dictionary<string, int> Customers);
}
