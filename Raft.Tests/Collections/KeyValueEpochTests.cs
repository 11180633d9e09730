using Raft.Collections;
using Raft.Collections.StateMachine;

namespace Raft.Tests.Collections;

public sealed class KeyValueEpochTests
{
    // A restore has checked its memory before the epoch starts, and an exception then would stop every replica.
    [Fact]
    public void Epoch_renews_every_version_without_allocating_per_key()
    {
        const int Keys = 10_000;
        var store = new KeyValueStateMachine();
        for (var key = 1; key <= Keys; key++)
        {
            var put = KeyValueCommand.Put(BitConverter.GetBytes(key), default, default);
            store.Apply(new Command(key, 1, KeyValueCommandCodec.Encode(put), null, default, 0));
        }

        var before = GC.GetAllocatedBytesForCurrentThread();
        store.OnEpochStarted(new Epoch(EpochCause.Restore, Revision: 50_000, Timestamp: 50, LogTime: 0));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Keys);
        var restored = new KeyValueStateMachine();
        using var snapshot = store.TakeSnapshot();
        using var restore = restored.BeginRestore();
        foreach (var block in snapshot.Blocks())
        {
            restore.Add(block);
        }

        restore.Complete();
        Assert.All([store, restored], static machine =>
        {
            var result = (byte[])machine.Query(KeyValueQuery.Get(BitConverter.GetBytes(1)).Encode())!;
            Assert.Equal(50_000, Assert.IsType<KeyValueQueryResult.Value>(KeyValueQueryResult.Decode(result)).Version);
        });
    }
}
