using System.Text;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Verifying;

/// <summary>
/// Tests the canonical snapshots of the built-in state machines. The pinned hashes are compared across releases: if one
/// changes, raise its format's version.
/// </summary>
public sealed class CanonicalSnapshotTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Key_value_state_hashes_equally_after_replay_and_restore() => Compare(
        "key-value/4 eaa2c5fca0de658b",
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

    private static void Apply(IStateMachine machine, int index, Command command) =>
        machine.Apply(command with { Index = index, LogTime = index });

    private static Command BytesOf(byte[] bytes) => new(0, 1, bytes, null, default, 0);
}
