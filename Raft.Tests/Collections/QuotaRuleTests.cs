using System.Text;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Tests.Actors.StateMachine.Verifying;
using Usage = Raft.Collections.StateMachine.KeyValueQueryResult.Usage;

namespace Raft.Tests.Collections;

/// <summary>
/// Tests the quota of the key-value state machine. The numbers are literal, because logs that were written with them must keep
/// their meaning.
/// </summary>
public sealed class QuotaRuleTests
{
    private const int MiB = 1024 * 1024;
    private const string StoppedClock = "0000000000000000" + "0000000000000000";

    private readonly ChangeFeed _feed = new(MiB);
    private readonly KeyValueStateMachine _machine;
    private long _index;

    public QuotaRuleTests() => _machine = new KeyValueStateMachine(_feed);

    [Fact]
    public void Write_may_fill_the_quota_exactly_and_the_next_byte_is_refused()
    {
        SetQuota(400);
        Apply(Put("a", 39));

        Assert.Equal(new QuotaExceeded(200, 201, 400), Apply(Put("b", 40)).Refusal);
        Assert.Equal(KeyValueResultKind.Written, Apply(Put("b", 39)).Kind);
        Assert.Equal(new QuotaExceeded(400, 1, 400), Apply(Put("b", 40)).Refusal);
        Assert.Equal(new QuotaExceeded(400, 161, 400), Apply(Put("c", 0)).Refusal);
        Assert.Equal(new Usage(2, 400, 400), UsageOf(_machine));
    }

    [Fact]
    public void Store_above_its_quota_accepts_every_change_that_does_not_grow_it()
    {
        Apply(Put("a", 100));
        Apply(Put("b", 100));
        SetQuota(1);

        Assert.Equal(KeyValueResultKind.Written, Apply(Put("a", 100)).Kind);
        Assert.Equal(KeyValueResultKind.Written, Apply(Put("a", 99)).Kind);
        Assert.Equal(KeyValueResultKind.QuotaExceeded, Apply(Put("a", 100)).Kind);
        Assert.Equal(KeyValueResultKind.Deleted, Apply(Delete("b")).Kind);
        Assert.Equal(KeyValueResultKind.Deleted, Apply(Delete("absent")).Kind);
        Assert.Equal(KeyValueResultKind.ConditionFailed, Apply(Put("a", 500) with { Condition = KeyValueCondition.Absent }).Kind);
        Assert.Equal(new Usage(1, 260, 1), UsageOf(_machine));
    }

    [Fact]
    public void Transaction_is_judged_by_its_net_growth_and_a_refused_one_changes_nothing()
    {
        SetQuota(200);
        Apply(Put("a", 39));
        var (before, from) = (CanonicalHash.Of(_machine.TakeSnapshot()), _index + 1);

        Assert.Equal(new QuotaExceeded(200, 1, 200), Apply(KeyValueTransaction.Encode([Delete("a"), Put("b", 40)])).Refusal);
        Assert.NotNull(Apply(KeyValueTransaction.Encode([KeyValueCommand.Check(Key("a"), default), Put("b", 0)])).Refusal);
        Assert.NotNull(Apply(Put("b", 0)).Refusal);
        Assert.Equal(before, CanonicalHash.Of(_machine.TakeSnapshot()));
        Assert.Equal(KeyValueResultKind.Committed, Apply(KeyValueTransaction.Encode([Put("b", 39), Delete("a")])).Kind);
        Assert.Equal(new Usage(1, 200, 200), UsageOf(_machine));

        var changes = new List<KeyChange>();
        _feed.Take(from, default, MiB, changes, out _, out _);
        Assert.Equal([_index, _index], changes.Select(static change => change.Index));
    }

    [Fact]
    public void Restore_replaces_the_quota_with_that_of_the_snapshot_or_with_the_default()
    {
        Apply(Put("a", 39));
        var withoutQuota = _machine.TakeSnapshot();
        SetQuota(258);
        var restored = new KeyValueStateMachine();

        CanonicalHash.Restore(_machine.TakeSnapshot(), restored.BeginRestore());

        Assert.Equal(new Usage(1, 200, 258), UsageOf(restored));
        Assert.Equal("524B5604" + "0100000000000000" + "0201000000000000" + StoppedClock, HeaderOf(restored));
        Assert.Equal(((ICanonicalSnapshot)withoutQuota).Format, ((ICanonicalSnapshot)restored.TakeSnapshot()).Format);

        CanonicalHash.Restore(withoutQuota, restored.BeginRestore());

        Assert.Equal(new Usage(1, 200, 64 * MiB), UsageOf(restored));
        Assert.Equal("524B5604" + "0100000000000000" + "0000000400000000" + StoppedClock, HeaderOf(restored));
    }

    [Theory]
    [InlineData("524B5604" + "0000000000000000" + "0100000000000000")]
    [InlineData("524B5604" + "0000000000000000" + "0000000000000000" + StoppedClock)]
    [InlineData("524B5604" + "0000000000000000" + "0100000000000000" + "FFFFFFFFFFFFFFFF" + "0000000000000000")]
    [InlineData("524B5603" + "0000000000000000" + "0100000000000000")]
    [InlineData("524B5605" + "0000000000000000" + "0100000000000000" + StoppedClock)]
    public void Snapshot_with_an_invalid_header_is_rejected(string header) =>
        Assert.Throws<InvalidDataException>(() => _machine.BeginRestore().Add(Convert.FromHexString(header)));

    [Fact]
    public void Malformed_quota_command_changes_nothing()
    {
        var valid = QuotaCommand(258);

        Assert.All(
            [QuotaCommand(0), QuotaCommand(-1), valid[..2], valid[..^1], [.. valid, 0]],
            (byte[] command) => Assert.Equal(KeyValueResultKind.Malformed, Apply(command).Kind));
        Assert.Equal(64 * MiB, UsageOf(_machine)?.QuotaBytes);
        Assert.Equal("0281" + "8404", Convert.ToHexString(valid));
    }

    private static byte[] Key(string key) => Encoding.UTF8.GetBytes(key);

    private static KeyValueCommand Put(string key, int bytes) => KeyValueCommand.Put(Key(key), new byte[bytes]);

    private static KeyValueCommand Delete(string key) => KeyValueCommand.Delete(Key(key));

    private static byte[] QuotaCommand(long bytes) => (byte[])KeyValueQuota.CreateRequest(bytes).Command;

    private static Usage? UsageOf(KeyValueStateMachine machine) =>
        KeyValueQueryResult.Decode((byte[])machine.Query(KeyValueQuery.Usage().Encode())!) as Usage;

    private static string HeaderOf(KeyValueStateMachine machine) =>
        Convert.ToHexString(machine.TakeSnapshot().Blocks().First().Span);

    private void SetQuota(long bytes) => Assert.Equal(KeyValueResultKind.Committed, Apply(QuotaCommand(bytes)).Kind);

    private KeyValueResult Apply(KeyValueCommand command) => Apply(KeyValueCommandCodec.Encode(command));

    private KeyValueResult Apply(byte[] command, int version = 1) => KeyValueResult.Decode(
        (byte[])_machine.Apply(new Command(++_index, 1, command, null, default, 0) { Version = version })!)!;
}
