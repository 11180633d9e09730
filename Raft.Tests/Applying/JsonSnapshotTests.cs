using System.Text;
using Raft.Actors.StateMachine;

namespace Raft.Tests.Applying;

public sealed class JsonSnapshotTests
{
    [Fact]
    public void A_state_that_has_grown_is_read_without_nulls()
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
    public void A_state_of_which_something_would_be_lost_is_refused()
    {
        Assert.Throws<NotSupportedException>(() => JsonSnapshot.Of(new Hidden()));
        Assert.Throws<NotSupportedException>(() => JsonSnapshot.Restore<Hidden>(static _ => { }));
    }

    [Fact]
    public void Bytes_that_are_no_state_are_refused_before_anything_is_changed()
    {
        using var restore = JsonSnapshot.Restore<Before>(static _ => Assert.Fail("the invalid state was restored"));
        restore.Add(Encoding.UTF8.GetBytes("{\"Items\":3}"));
        Assert.ThrowsAny<Exception>(restore.Check);
    }

    private sealed record Before(List<string> Items);

    private sealed record After(List<string> Items, Dictionary<string, int> Customers);

    private sealed class Hidden
    {
        private int _count;

        public int Next() => ++_count;
    }
}
