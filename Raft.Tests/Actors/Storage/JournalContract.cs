using Akka.Persistence.Sql.Config;

namespace Raft.Tests.Actors.Storage;

/// <summary>Contract tests for the journal behavior that a node relies on, shared by all storage providers.</summary>
internal static class JournalContract
{
    public static string NewGroup() => "g." + Guid.NewGuid().ToString("N")[..12];

    public static async Task WritesRecoversAndDeletes(RaftStorageSettings settings)
    {
        var group = NewGroup();
        await using (var first = StorageHarness.Start(settings, group))
        {
            var probe = first.Probe(group);
            Assert.Equal(1, await StorageHarness.Write(probe, "term 1"));
            Assert.Equal(4, await StorageHarness.Write(probe, "a", "b", new byte[] { 1, 2, 3 }));
            Assert.Equal(2, await StorageHarness.Delete(probe, 2));
            Assert.Equal(5, await StorageHarness.Write(probe, "c"));
            Assert.Equal(5, await StorageHarness.Snapshot(probe, "state"));
        }

        await using var second = StorageHarness.Start(settings, group);
        Assert.Equal<object>(["state"], await StorageHarness.Read(second.Probe(group)));
        var rows = $"SELECT COUNT(*) FROM {{0}} WHERE persistence_id = 'raft/{group}/n1'";
        // The last deleted row remains, marked as deleted.
        Assert.Equal(4, second.Query<int>(RaftStorage.JournalPlugin(group), string.Format(null, rows, "raft_journal")));
        Assert.Equal(1, second.Query<int>(RaftStorage.SnapshotPlugin(group), string.Format(null, rows, "raft_snapshots")));
    }

    public static async Task RecoversEventsInOrder(RaftStorageSettings settings)
    {
        var group = NewGroup();
        object[] events = [.. Enumerable.Range(0, 1500).Select(number => $"event {number}")];
        await using (var first = StorageHarness.Start(settings, group))
        {
            var probe = first.Probe(group);
            foreach (var batch in events.Chunk(333))
            {
                await StorageHarness.Write(probe, [.. batch]);
            }
        }

        await using (var second = StorageHarness.Start(settings, group))
        {
            var probe = second.Probe(group);
            Assert.Equal(events, await StorageHarness.Read(probe));
            Assert.Equal(1400, await StorageHarness.Delete(probe, 1400));
        }

        await using var third = StorageHarness.Start(settings, group);
        var last = third.Probe(group);
        Assert.Equal(events[1400..], await StorageHarness.Read(last));
        Assert.Equal(1500, await StorageHarness.Delete(last, long.MaxValue));
        Assert.Equal(1501, await StorageHarness.Write(last, "the sequence number outlives the events"));
    }

    public static async Task KeepsSerializerAndManifest(RaftStorageSettings settings)
    {
        var group = NewGroup();
        await using (var first = StorageHarness.Start(settings, group))
        {
            await StorageHarness.Write(first.Probe(group), new Note("one"), new byte[] { 1 });
            var row = $"FROM raft_journal WHERE persistence_id = 'raft/{group}/n1' AND sequence_number =";
            Assert.Equal(NoteSerializer.Id, first.Query<int>(RaftStorage.JournalPlugin(group), $"SELECT identifier {row} 1"));
            Assert.Equal("note", first.Query<string>(RaftStorage.JournalPlugin(group), $"SELECT manifest {row} 1"));
            // 4 is the ID of Akka.NET's byte array serializer.
            Assert.Equal(4, first.Query<int>(RaftStorage.JournalPlugin(group), $"SELECT identifier {row} 2"));
        }

        await using var second = StorageHarness.Start(settings, group);
        Assert.Equal<object>([new Note("one"), new byte[] { 1 }], await StorageHarness.Read(second.Probe(group)));
    }

    public static async Task RefusesToRecoverACorruptRow(RaftStorageSettings settings)
    {
        var group = NewGroup();
        await using (var first = StorageHarness.Start(settings, group))
        {
            await StorageHarness.Write(first.Probe(group), "a", "b", "c");
            Assert.Equal(
                1,
                first.Tamper(
                    group,
                    "UPDATE raft_journal SET identifier = 9999 WHERE sequence_number = 2 AND persistence_id = "
                        + $"'raft/{group}/n1'"));
        }

        await using var second = StorageHarness.Start(settings, group);
        second.Probe(group);
        Assert.Contains("9999", (await second.Failure()).ToString(), StringComparison.Ordinal);
    }

    /// <summary>
    /// Akka.Persistence replays past a missing row without an error, so the node must check the sequence numbers itself.
    /// </summary>
    public static async Task ReplaysOverAMissingRow(RaftStorageSettings settings)
    {
        var group = NewGroup();
        await using (var first = StorageHarness.Start(settings, group))
        {
            await StorageHarness.Write(first.Probe(group), "a", "b", "c");
            Assert.Equal(
                1,
                first.Tamper(
                    group, $"DELETE FROM raft_journal WHERE sequence_number = 2 AND persistence_id = 'raft/{group}/n1'"));
        }

        await using var second = StorageHarness.Start(settings, group);
        Assert.Equal<object>(["a", "c"], await StorageHarness.Read(second.Probe(group)));
    }

    public static async Task RefusesToRecoverInterleavedWriters(RaftStorageSettings settings)
    {
        var group = NewGroup();
        var filter = $"persistence_id = 'raft/{group}/n1'";
        await using (var first = StorageHarness.Start(settings, group))
        {
            await StorageHarness.Write(first.Probe(group), "a", "b", "c");
            first.Tamper(group, $"UPDATE raft_journal SET writer_uuid = 'another' WHERE sequence_number = 2 AND {filter}");
        }

        await using var second = StorageHarness.Start(settings, group);
        second.Probe(group);
        Assert.Contains("another", (await second.Failure()).Message, StringComparison.Ordinal);
    }

    public static async Task FencesASecondWriter(RaftStorageSettings settings)
    {
        var group = NewGroup();
        await using var harness = StorageHarness.Start(settings, group);
        var firstWriter = harness.Probe(group);
        var secondWriter = harness.Probe(group);
        await StorageHarness.Read(firstWriter);
        await StorageHarness.Read(secondWriter);
        Assert.Equal(1, await StorageHarness.Write(firstWriter, "a"));
        secondWriter.Tell(new JournalProbe.Write("b"), Akka.Actor.ActorRefs.NoSender);
        Assert.Contains("uniq", (await harness.Failure()).ToString(), StringComparison.OrdinalIgnoreCase);
    }

    public static async Task RunsSeveralGroupsInOneSystem(RaftStorageSettings settings)
    {
        var (first, second) = (NewGroup(), NewGroup());
        await using (var harness = StorageHarness.Start(settings, first, second))
        {
            await Task.WhenAll(
                StorageHarness.Write(harness.Probe(first), "first"), StorageHarness.Write(harness.Probe(second), "second"));
        }

        await using var again = StorageHarness.Start(settings, first, second);
        Assert.Equal<object>(["first"], await StorageHarness.Read(again.Probe(first)));
        Assert.Equal<object>(["second"], await StorageHarness.Read(again.Probe(second)));
    }

    public static void MergesWithApplicationDataOptions(RaftStorageSettings settings)
    {
        var group = NewGroup();
        using var storage = RaftStorage.Open(settings, new ServerId("n1"), group);
        var applicationSetup = new MultiDataOptionsSetup();
        applicationSetup.AddDataOptions("theirs", new LinqToDB.DataOptions());
        var setup = storage.Apply(Akka.Actor.Setup.ActorSystemSetup.Create(applicationSetup));
        var joined = setup.Get<MultiDataOptionsSetup>().Value;
        Assert.True(joined.TryGetDataOptionsFor("theirs", out _));
        Assert.True(joined.TryGetDataOptionsFor(RaftStorage.JournalPlugin(group), out _));
    }
}
