using System.Text;
using CsCheck;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Collections;

public sealed class KeyValueStateMachineTests
{
    private static readonly Gen<KeyValueCondition> AnyCondition = Gen.OneOf(
        Gen.Const(KeyValueCondition.None),
        Gen.Const(KeyValueCondition.Absent),
        Gen.Const(KeyValueCondition.Present),
        Gen.Long[1, 40].Select(KeyValueCondition.VersionIs),
        Gen.Byte[0, 3].Select(static value => KeyValueCondition.ValueIs(new[] { value })));

    private static readonly Gen<KeyValueCommand> AnyCommand = Gen.Select(
        Gen.Bool, Gen.Byte[0, 5].Array[1, 2], Gen.Byte[0, 3], AnyCondition,
        static (put, key, value, condition) =>
            put ? KeyValueCommand.Put(key, new[] { value }, condition) : KeyValueCommand.Delete(key, condition));

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void State_machine_and_its_restored_snapshot_match_a_dictionary_model() =>
        AnyCommand.Array[0, 60].TryEach(commands =>
    {
        var machine = new KeyValueStateMachine();
        var model = new SortedDictionary<string, (byte[] Value, long Version)>(StringComparer.Ordinal);
        for (var i = 0; i < commands.Length; i++)
        {
            var index = i + 1;
            var result = Apply(machine, commands[i], index);
            Assert.Equal(ApplyToModel(model, commands[i], index), result);
        }

        var restored = new KeyValueStateMachine();
        Restore(restored, Blocks(machine.TakeSnapshot()));
        foreach (var copy in new[] { machine, restored })
        {
            var list = Assert.IsType<KeyValueQueryResult.KeyList>(Query(copy, KeyValueQuery.List(default, default, 1000)));
            Assert.Equal(
                model.Select(static pair => (pair.Key, pair.Value.Version)),
                list.Entries.Select(static entry => (Hex(entry.Key), entry.Version)));
            Assert.Equal(
                new KeyValueQueryResult.Count(
                    model.Count, model.Sum(static pair => (pair.Key.Length / 2) + pair.Value.Value.Length)),
                Query(copy, KeyValueQuery.Count()));
            foreach (var (key, expected) in model)
            {
                var value = Assert.IsType<KeyValueQueryResult.Value>(Query(copy, KeyValueQuery.Get(Convert.FromHexString(key))));
                Assert.Equal(expected.Version, value.Version);
                Assert.Equal(expected.Value, value.Bytes.ToArray());
            }
        }
    });

    [Fact]
    public void Snapshot_excludes_commands_applied_after_it_was_taken()
    {
        var machine = new KeyValueStateMachine();
        Apply(machine, KeyValueCommand.Put("a"u8.ToArray(), "1"u8.ToArray()), 1);
        using var snapshot = machine.TakeSnapshot();
        Apply(machine, KeyValueCommand.Put("a"u8.ToArray(), "2"u8.ToArray()), 2);
        Apply(machine, KeyValueCommand.Put("b"u8.ToArray(), "2"u8.ToArray()), 3);

        var restored = new KeyValueStateMachine();
        Restore(restored, Blocks(snapshot));

        Assert.Equal(new KeyValueQueryResult.Count(1, 2), Query(restored, KeyValueQuery.Count()));
        Assert.Equal(1, Assert.IsType<KeyValueQueryResult.Value>(Query(restored, KeyValueQuery.Get("a"u8.ToArray()))).Version);
    }

    [Fact]
    public void Snapshot_bytes_do_not_depend_on_insertion_order()
    {
        var one = new KeyValueStateMachine();
        var other = new KeyValueStateMachine();
        Apply(one, KeyValueCommand.Put("a"u8.ToArray(), default), 1);
        Apply(one, KeyValueCommand.Put("b"u8.ToArray(), default), 2);
        Apply(other, KeyValueCommand.Put("b"u8.ToArray(), default), 2);
        Apply(other, KeyValueCommand.Put("a"u8.ToArray(), default), 1);

        Assert.Equal(Blocks(one.TakeSnapshot()), Blocks(other.TakeSnapshot()));
    }

    [Fact]
    public void Corrupt_snapshot_is_rejected_and_leaves_the_state_unchanged()
    {
        var machine = new KeyValueStateMachine();
        Apply(machine, KeyValueCommand.Put("a"u8.ToArray(), "1"u8.ToArray()), 1);
        var good = Blocks(machine.TakeSnapshot());
        Assert.Equal(2, good.Length);

        Assert.Throws<InvalidDataException>(() => Restore(machine, []));
        Assert.Throws<InvalidDataException>(() => Restore(machine, good[..1]));
        Assert.Throws<InvalidDataException>(() => Restore(machine, good[1..]));
        Assert.Throws<InvalidDataException>(() => Restore(machine, [.. good, good[1]]));
        for (var block = 0; block < good.Length; block++)
        {
            for (var length = 0; length < good[block].Length; length++)
            {
                byte[][] cut = [.. good];
                cut[block] = good[block][..length];
                Assert.Throws<InvalidDataException>(() => Restore(machine, cut));
            }

            byte[][] longer = [.. good];
            longer[block] = [.. good[block], 0];
            Assert.Throws<InvalidDataException>(() => Restore(machine, longer));
        }

        Assert.Equal(new KeyValueQueryResult.Count(1, 2), Query(machine, KeyValueQuery.Count()));
    }

    [Fact]
    public void Malformed_command_returns_a_Malformed_result_and_changes_nothing()
    {
        var machine = new KeyValueStateMachine();

        foreach (var bytes in new byte[][] { [], [2], [1, 9], "nonsense"u8.ToArray() })
        {
            var result = KeyValueResult.Decode((byte[])machine.Apply(new Command(1, 1, bytes, null, default, 0))!);
            Assert.Equal(KeyValueResultKind.Malformed, result!.Kind);
        }

        Assert.Equal(
            KeyValueResultKind.Malformed,
            KeyValueResult.Decode((byte[])machine.Apply(new Command(1, 1, default, "text", default, 0))!)!.Kind);
        Assert.Equal(new KeyValueQueryResult.Count(0, 0), Query(machine, KeyValueQuery.Count()));
    }

    [Fact]
    public void Stored_values_are_copied_out_of_the_log_entry_buffer()
    {
        var machine = new KeyValueStateMachine();
        var bytes = KeyValueCommandCodec.Encode(KeyValueCommand.Put("a"u8.ToArray(), "1"u8.ToArray()));
        machine.Apply(new Command(1, 1, bytes, null, default, 0));

        Array.Clear(bytes);

        Assert.Equal(
            "1"u8, Assert.IsType<KeyValueQueryResult.Value>(Query(machine, KeyValueQuery.Get("a"u8.ToArray()))).Bytes.Span);
    }

    [Fact]
    public void List_result_is_truncated_at_the_byte_limit()
    {
        var machine = new KeyValueStateMachine();
        for (var i = 1; i <= 3; i++)
        {
            Apply(machine, KeyValueCommand.Put(Encoding.ASCII.GetBytes(new string((char)('a' + i), 700_000)), default), i);
        }

        var list = Assert.IsType<KeyValueQueryResult.KeyList>(Query(machine, KeyValueQuery.List(default, default, 10)));

        Assert.Single(list.Entries);
        Assert.True(list.Truncated);
    }

    [Fact]
    public void Snapshot_of_large_values_has_blocks_of_bounded_size()
    {
        var machine = new KeyValueStateMachine();
        for (var i = 1; i <= 3; i++)
        {
            Apply(machine, KeyValueCommand.Put(new[] { (byte)i }, new byte[KeyValueLimits.MaxValueBytes]), i);
        }

        var blocks = Blocks(machine.TakeSnapshot());
        var restored = new KeyValueStateMachine();
        Restore(restored, blocks);

        Assert.All(blocks, static block => Assert.InRange(block.Length, 1, IStateMachineSnapshot.MaxBlockBytes));
        Assert.Equal(
            new KeyValueQueryResult.Count(3, (3L * KeyValueLimits.MaxValueBytes) + 3), Query(restored, KeyValueQuery.Count()));
    }

    [Fact]
    public void Abandoned_restore_leaves_the_state_unchanged()
    {
        var machine = new KeyValueStateMachine();
        Apply(machine, KeyValueCommand.Put("a"u8.ToArray(), "1"u8.ToArray()), 1);
        using (var restore = machine.BeginRestore())
        {
            restore.Add(Blocks(new KeyValueStateMachine().TakeSnapshot())[0]);
        }

        Assert.Equal(new KeyValueQueryResult.Count(1, 2), Query(machine, KeyValueQuery.Count()));
    }

    private static KeyValueResult ApplyToModel(
        SortedDictionary<string, (byte[] Value, long Version)> model, KeyValueCommand command, long index)
    {
        var key = Hex(command.Key);
        var existed = model.TryGetValue(key, out var current);
        var holds = command.Condition.Kind switch
        {
            ConditionKind.None => true,
            ConditionKind.Absent => !existed,
            ConditionKind.Present => existed,
            ConditionKind.Version => existed && current.Version == command.Condition.Version,
            _ => existed && current.Value.SequenceEqual(command.Condition.Value.ToArray()),
        };
        if (!holds)
        {
            return new KeyValueResult(KeyValueResultKind.ConditionFailed, existed, existed ? current.Version : 0);
        }

        if (command.Kind == KeyValueCommandKind.Delete)
        {
            model.Remove(key);
            return new KeyValueResult(KeyValueResultKind.Deleted, existed, index);
        }

        model[key] = (command.Value.ToArray(), index);
        return new KeyValueResult(KeyValueResultKind.Written, existed, index);
    }

    private static KeyValueResult Apply(KeyValueStateMachine machine, KeyValueCommand command, long index) =>
        KeyValueResult.Decode(
            (byte[])machine.Apply(new Command(index, 1, KeyValueCommandCodec.Encode(command), null, default, 0))!)!;

    private static KeyValueQueryResult? Query(KeyValueStateMachine machine, KeyValueQuery query) =>
        KeyValueQueryResult.Decode((byte[])machine.Query((ReadOnlyMemory<byte>)query.Encode())!);

    /// <summary>Copies the blocks, because a snapshot may reuse its buffer.</summary>
    private static byte[][] Blocks(IStateMachineSnapshot snapshot) =>
        [.. snapshot.Blocks().Select(static block => block.ToArray())];

    private static void Restore(KeyValueStateMachine machine, byte[][] blocks)
    {
        using var restore = machine.BeginRestore();
        foreach (var block in blocks)
        {
            // As in the library, the buffer is valid only during the call.
            byte[] buffer = [.. block];
            restore.Add(buffer);
            Array.Clear(buffer);
        }

        restore.Complete();
    }

    private static string Hex(ReadOnlyMemory<byte> bytes) => Convert.ToHexString(bytes.Span);
}
