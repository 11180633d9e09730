using System.Text;
using Raft.Actors.Protocol.Serialization;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Verifying;

/// <summary>
/// Tests the canonical snapshots of the built-in state machines. The pinned hashes are compared across releases: if one
/// changes, raise its format's version.
/// </summary>
public sealed class CanonicalSnapshotTests
{
    private static readonly PayloadCodec Codec = new([]);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Key_value_state_hashes_equally_after_replay_and_restore() => Compare(
        "key-value/3 ff0bf7eb7ed2d208",
        static () => new KeyValueStateMachine(),
        static (random, _) => BytesOf(KeyValueCommandCodec.Encode(random.Next(3) == 0
            ? KeyValueCommand.Delete(new[] { (byte)random.Next(20) })
            : KeyValueCommand.Put(new[] { (byte)random.Next(20) }, new byte[random.Next(9000)]))));

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Coordinator_hashes_equally_after_replay_and_restore() => Compare(
        "coordination/2 b92410290adf5d7f",
        static () => new Coordinator(),
        static (random, index) =>
        {
            var (owner, name) = ($"owner {random.Next(5)}", $"größe {random.Next(4)}");
            return BytesOf(CoordinationJson.Write(random.Next(9) switch
            {
                0 or 1 => new Enter(owner, 1 + random.Next(100), random.Next(2) == 0 ? null : "host"),
                2 or 3 or 4 => new Acquire(name, owner, random.Next(2) * index, IsWaiting: random.Next(2) == 0),
                5 => new Release(name, owner, 0),
                6 => new Proclaim(name, index - random.Next(4), "value"),
                7 => new Leave(owner),
                _ => (CoordinationCommand)new Add(name, random.Next(3) - 1),
            }));
        });

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Partition_map_hashes_equally_after_replay_and_restore() => Compare(
        "partition-map/2 992da16eee1c590e",
        static () => new MapMachine(),
        static (random, index) => BytesOf(PartitionJson.Write<MapCommand>(random.Next(7) switch
        {
            0 => new InitializeMap(3),
            1 => new ConfirmBootstrap(1 + random.Next(4), random.Next(2) * random.Next(index)),
            2 => new SplitPartition(1 + random.Next(3)),
            3 => new BeginMove(8),
            4 => new SetZone($"s{random.Next(3)}", $"zone {random.Next(3)}"),
            5 => new SetUse($"s{random.Next(3)}", Raft.Partitions.ServerUse.NoLeaders),
            _ => new CancelReshaping(),
        })));

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Partition_hashes_equally_after_replay_and_restore_during_moves()
    {
        var source = NewPartition(9);
        Apply(source, 2, Toggle(9, 1));
        Apply(source, 3, Step(new FreezeSlots(1, [9])));
        var copy = PartitionJson.Read<SlotChunk>(
            source.Query(PartitionJson.Write<PartitionQuery>(new ReadSlotChunk(1, 0, 1000))));

        Compare(
            "partition/1 test-json/3415f9eac1c42418 13ddef52b0ec2e24",
            static () => NewPartition(1, 2, 3, 4, 5),
            (random, index) =>
            {
                var (move, offset) = (1 + (index / 40), random.Next(2) * 50);
                return random.Next(20) switch
                {
                    0 => Step(new FreezeSlots(move, [1 + random.Next(5)])),
                    1 => Step(new ConcludeMove(move, IsCommitted: random.Next(2) == 0)),
                    2 or 3 or 4 => Step(new InstallSlotChunk(
                        new SlotChunk(
                            copy.Copy with { Move = move }, offset, offset == 0 ? copy.Bytes[..50] : copy.Bytes[50..]))),
                    _ => Toggle(random.Next(10), random.Next(8)),
                };
            });
    }

    [Fact]
    public void Partition_hash_ignores_slot_data_buffered_for_a_move()
    {
        var (partition, restored) = (NewPartition(1), NewPartition());
        Apply(partition, 2, Toggle(1, 1));
        Apply(partition, 3, Step(new FreezeSlots(1, [1])));

        CanonicalHash.Restore(partition.TakeSnapshot(), restored.BeginRestore());
        partition.Query(PartitionJson.Write<PartitionQuery>(new ReadSlotChunk(1, 0, 1000)));

        Assert.Equal(CanonicalHash.Of(partition.TakeSnapshot()), CanonicalHash.Of(restored.TakeSnapshot()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Partition_snapshot_is_canonical_only_if_the_application_snapshot_is(bool hasState)
    {
        Assert.Equal([null, null], Formats(null));
        Assert.Equal(["partition/1 app/2", "fixed-partition/1 app/2"], Formats("app/2"));

        IEnumerable<string?> Formats(string? format) => new IStateMachine[]
        {
            new PartitionMachine(() => new Sum(format), Codec), new FixedPartitionMachine(new SumOnDisk(format), Codec),
        }.Select(machine =>
        {
            Apply(machine, 1, Step(new OpenPartition([1]) { Map = "map" }));
            Apply(machine, 2, Toggle(hasState ? 1 : 2, 1));
            return (machine.TakeSnapshot() as ICanonicalSnapshot)?.Format;
        });
    }

    [Fact]
    public void Fixed_partition_hashes_its_state_and_forwards_the_scrub()
    {
        using var machine = new FixedPartitionMachine(new SumOnDisk("app/1"), Codec);
        var closed = CanonicalHash.Of(machine.TakeSnapshot());
        Apply(machine, 1, Step(new OpenPartition([1]) { Map = "map" }));
        var open = CanonicalHash.Of(machine.TakeSnapshot());
        Apply(machine, 2, Toggle(1, 1));

        Assert.Distinct([closed, open, CanonicalHash.Of(machine.TakeSnapshot())]);
        Assert.Throws<StateDamagedException>(() => ((IDurableStateMachine)machine).Scrub().Sum());
    }

    /// <summary>
    /// Applies random commands to two replicas, one of which restores from a snapshot at random points. That replica's
    /// snapshots are hashed only after the next command and restore. The hash must change exactly when the stored state does.
    /// </summary>
    private static void Compare(string pinned, Func<IStateMachine> create, Func<Random, int, Command> next)
    {
        var all = new StringBuilder();
        for (var seed = 0; seed < 10; seed++)
        {
            var (random, replayed, restored) = (new Random(seed), create(), create());
            var servers = Enumerable.Range(0, 3).Select(static i => new Server(new ServerId($"s{i}"), $"address{i}"));
            (replayed as IConfigurationObserver)?.OnConfiguration(1, new Configuration([.. servers]));
            (restored as IConfigurationObserver)?.OnConfiguration(1, new Configuration([.. servers]));
            for (var index = 2; index < 200; index++)
            {
                var (hash, stored) = (CanonicalHash.Of(replayed.TakeSnapshot()), StoredBy(replayed));
                var (view, command) = (restored.TakeSnapshot(), next(random, index));
                Apply(replayed, index, command);
                Apply(restored, index, command);
                if (random.Next(10) == 0)
                {
                    var snapshot = restored.TakeSnapshot();
                    restored = random.Next(2) == 0 ? restored : create();
                    CanonicalHash.Restore(snapshot, restored.BeginRestore());
                    (restored as IRestoreObserver)?.OnRestored(index);
                }

                Assert.Equal(hash, CanonicalHash.Of(view));
                Assert.Equal(stored == StoredBy(replayed), hash == CanonicalHash.Of(replayed.TakeSnapshot()));
                all.Append(hash);
            }
        }

        var format = ((ICanonicalSnapshot)create().TakeSnapshot()).Format;
        var actual = $"{format} {CanonicalHash.Of([Encoding.UTF8.GetBytes(all.ToString())])}";
        Assert.True(actual == pinned, $"Expected '{pinned}', but got '{actual}'. A changed hash requires a new format version.");

        static string StoredBy(IStateMachine machine) => CanonicalHash.Of(machine.TakeSnapshot().Blocks());
    }

    private static PartitionMachine NewPartition(params ImmutableArray<int> slots)
    {
        var partition = new PartitionMachine(static () => new Toggles(), Codec);
        Apply(partition, 1, Step(new OpenPartition(slots)));
        return partition;
    }

    private static void Apply(IStateMachine machine, int index, Command command) =>
        machine.Apply(command with { Index = index, LogTime = index });

    private static Command BytesOf(byte[] bytes) => new(0, 1, bytes, null, default, 0);

    private static Command Step(PartitionCommand command) => BytesOf(PartitionJson.Write(command));

    private static Command Toggle(int slot, int item) => new(0, 1, default, item, SlotEnvelope.Wrap(slot, []), 0);

    /// <summary>
    /// Toggles an item's membership in a set, so that the set's enumeration order depends on when it was restored.
    /// </summary>
    private sealed class Toggles : IStateMachine
    {
        private HashSet<int> _items = [];

        public object? Apply(in Command command) => _items.Remove((int)command.Value!) || _items.Add((int)command.Value);

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_items);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<HashSet<int>>(items => _items = items);
    }

    /// <summary>A state machine that sums its commands.</summary>
    /// <param name="format">The canonical format, or <see langword="null"/> for non-canonical snapshots.</param>
    private class Sum(string? format) : IStateMachine
    {
        private byte _sum;

        public object? Apply(in Command command) => _sum += (byte)(int)command.Value!;

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => format is null
            ? new StreamSnapshot(stream => stream.WriteByte(_sum))
            : StreamSnapshot.Canonical(stream => stream.WriteByte(_sum), format);

        public IStateMachineRestore BeginRestore() => throw new NotSupportedException();
    }

    private sealed class SumOnDisk(string? format) : Sum(format), IDurableStateMachine
    {
        public ReadOnlyMemory<byte> Open(string directory) => default;

        public IEnumerable<long> Scrub() => throw new StateDamagedException("page 1");

        public void Commit(ReadOnlyMemory<byte> bookmark)
        {
        }

        public void Sync()
        {
        }

        public void Dispose()
        {
        }
    }
}
