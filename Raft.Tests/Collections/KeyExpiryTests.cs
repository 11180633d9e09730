using CsCheck;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Collections;

/// <summary>Tests keys with a time to live: the state machine against a model, and its timers in virtual time.</summary>
public sealed class KeyExpiryTests
{
    private static readonly byte[] Key = "code"u8.ToArray();

    private static readonly Gen<Step> AnyStep = Gen.Select(
        Gen.Enum<StepKind>(), Gen.Byte[0, 3], Gen.Long[1, 40], Gen.Long[0, 15],
        static (kind, key, timeToLive, pause) => new Step(kind, key, timeToLive, pause));

    private enum StepKind
    {
        Put,
        PutExpiring,
        PutKeeping,
        PutInTransaction,
        Renew,
        Delete,
        Expire,
        Restart,
        Restore,
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Keys_and_their_quota_match_a_model_of_the_time_left() => AnyStep.Array[0, 60].TryEach(static steps =>
    {
        var machine = new KeyValueStateMachine();
        var model = new Dictionary<byte, long?>();
        var logTime = 5_000L;
        var revision = 0L;
        foreach (var step in steps)
        {
            logTime += step.Pause;
            foreach (var key in model.Keys.ToList())
            {
                model[key] -= step.Pause;
            }

            var put = KeyValueCommand.Put(new[] { step.Key }, default) with { TimeToLive = step.TimeToLive };
            switch (step.Kind)
            {
                case StepKind.Put:
                    Apply(KeyValueCommandCodec.Encode(put with { TimeToLive = 0 }));
                    model[step.Key] = null;
                    break;
                case StepKind.PutExpiring or StepKind.PutInTransaction:
                    var isSingle = step.Kind == StepKind.PutExpiring;
                    Apply(isSingle ? KeyValueCommandCodec.Encode(put) : KeyValueTransaction.Encode([put]));
                    model[step.Key] = step.TimeToLive;
                    break;
                case StepKind.PutKeeping:
                    Apply(KeyValueCommandCodec.Encode(put with { TimeToLive = KeyValueCommand.KeepTimeToLive }));
                    break;
                case StepKind.Renew:
                    var result = Apply(KeyValueCommandCodec.Encode(KeyValueCommand.Renew(put.Key, step.TimeToLive)));
                    Assert.Equal(model.ContainsKey(step.Key), result.Kind == KeyValueResultKind.Committed);
                    if (model.ContainsKey(step.Key))
                    {
                        model[step.Key] = step.TimeToLive;
                    }

                    break;
                case StepKind.Delete:
                    Apply(KeyValueCommandCodec.Encode(KeyValueCommand.Delete(put.Key)));
                    model.Remove(step.Key);
                    break;
                case StepKind.Expire when ((ITimedStateMachine)machine).Next is { } next:
                    Assert.Equal(model.Values.Any(static left => left < 0), next.LogTime <= logTime);
                    Apply((byte[])next.Command);
                    model = model.Where(static pair => !(pair.Value < 0)).ToDictionary();
                    break;
                case StepKind.Restart:
                    machine = Copy(machine);
                    break;
                case StepKind.Restore:
                    // The backup was taken after a pause, and the group that restores it is older.
                    machine = Copy(machine);
                    var epoch = new Epoch(EpochCause.Restore, ++revision, 0, logTime + 1000) { BackupLogTime = logTime };
                    machine.OnEpochStarted(epoch);
                    logTime = epoch.LogTime;
                    break;
            }

            ((ITimedStateMachine)machine).UseClock(() => new(logTime, logTime, GroupLevel.First));
            var keys = (KeyValueQueryResult.KeyList)Query(machine, KeyValueQuery.List(default, default, 10));
            Assert.Equal(
                model.Select(static pair => (pair.Key, pair.Value < 0 ? 0 : pair.Value)).Order(),
                keys.Entries.Select(static entry => (entry.Key.Span[0], entry.TimeToLive)));
            var usage = (KeyValueQueryResult.Usage)Query(machine, KeyValueQuery.Usage());
            Assert.Equal(model.Values.Sum(static left => left is null ? 161 : 217), usage.UsedBytes);
        }

        KeyValueResult Apply(byte[] command) => ApplyTo(machine, command, ++revision, logTime);
    });

    [Theory]
    [InlineData(KeyValueCommandKind.Put, -2)]
    [InlineData(KeyValueCommandKind.Put, KeyValueLimits.MaxTimeToLive + 1)]
    [InlineData(KeyValueCommandKind.Put, long.MaxValue)]
    [InlineData(KeyValueCommandKind.Renew, 0)]
    [InlineData(KeyValueCommandKind.Renew, KeyValueCommand.KeepTimeToLive)]
    [InlineData(KeyValueCommandKind.Delete, 5)]
    internal void Command_with_an_invalid_time_is_malformed(KeyValueCommandKind kind, long timeToLive)
    {
        var command = KeyValueCommandCodec.Encode(new KeyValueCommand(kind, Key, default, default) { TimeToLive = timeToLive });

        Assert.Equal(KeyValueResultKind.Malformed, ApplyTo(new KeyValueStateMachine(), command, 1, 0).Kind);
    }

    [Fact]
    public void Full_store_renews_an_expiring_key_but_refuses_a_time_for_a_permanent_one()
    {
        var machine = new KeyValueStateMachine();
        byte[] permanent = [1];
        ApplyTo(machine, Put(Key, TimeSpan.FromSeconds(1)), 1, 0);
        ApplyTo(machine, KeyValueCommandCodec.Encode(KeyValueCommand.Put(permanent, default)), 2, 0);
        ApplyTo(machine, (byte[])KeyValueQuota.CreateRequest(1).Command, 3, 0);

        Assert.Equal(new KeyValueResult(KeyValueResultKind.Committed, Existed: true, Version: 1), Renew(Key));
        Assert.Equal(KeyValueResultKind.QuotaExceeded, Renew(permanent).Kind);
        ReadOnlyMemory<byte> expiry = (byte[])((ITimedStateMachine)machine).Next!.Command;
        Assert.True(machine.MayUseDiskReserve(expiry, default));

        KeyValueResult Renew(byte[] key) => ApplyTo(machine, KeyValueCommandCodec.Encode(KeyValueCommand.Renew(key, 5)), 4, 0);
    }

    [Theory]
    [InlineData(4, 3000)]
    [InlineData(50_000, 5)]
    public void Keys_that_expire_together_are_deleted_in_bounded_batches_without_a_pause(int keyBytes, int count)
    {
        var feeds = new List<ChangeFeed>();
        var group = new RaftTestGroup(1, () => new KeyValueStateMachine(AddFeed()));
        foreach (var numbers in Enumerable.Range(0, count).Chunk(Math.Min(1000, 60_000 / keyBytes)))
        {
            var puts = numbers.Select(number => KeyValueCommand.Put(CreateKey(number), default) with { TimeToLive = 10_000 });
            group.Apply(KeyValueTransaction.Encode(puts));
        }

        var from = feeds[^1].Last + 1;
        group.Advance(TimeSpan.FromSeconds(10.5));

        var changes = new List<KeyChange>();
        for (var taken = new List<KeyChange>(); from <= feeds[^1].Last; taken.Clear())
        {
            feeds[^1].Take(from, default, int.MaxValue, taken, out _, out from);
            changes.AddRange(taken);
        }

        Assert.Equal(count, changes.Count(static change => change.IsExpired));
        Assert.All(
            changes.GroupBy(static change => change.Index),
            static batch => Assert.InRange(batch.Sum(static change => change.Size), 1, 64 * 1024));

        ChangeFeed AddFeed()
        {
            feeds.Add(new ChangeFeed(1 << 24));
            return feeds[^1];
        }

        byte[] CreateKey(int number) => [.. BitConverter.GetBytes(number), .. new byte[keyBytes - sizeof(int)]];
    }

    [Theory]
    [InlineData(0.05)]
    [InlineData(7)]
    [InlineData(450)]
    [InlineData(86_400)]
    public void Key_of_an_idle_group_says_its_time_left_and_disappears_within_a_second(double seconds)
    {
        var timeToLive = TimeSpan.FromSeconds(seconds);
        var group = new RaftTestGroup(3, static () => new KeyValueStateMachine());
        group.Apply(Put([0], timeToLive));
        var start = group.Time;
        group.Apply(Put(Key, timeToLive));

        group.Advance(0.6 * timeToLive);
        var left = TimeSpan.FromMilliseconds(Get(group).TimeToLive!.Value);
        Assert.InRange((start + timeToLive - group.Time - left).TotalMilliseconds, -200, 200);

        group.Advance(left + TimeSpan.FromSeconds(0.5));
        Assert.False(Get(group).Exists);
    }

    [Theory]
    [InlineData(0.3)]
    [InlineData(1.5)]
    public void Time_runs_on_while_leaders_change_faster_than_they_record_it(double tenure)
    {
        var group = new RaftTestGroup(3, static () => new KeyValueStateMachine());
        group.Apply(Put(Key, TimeSpan.FromMinutes(10)));
        var start = group.Time;

        for (var change = 0; change < 8; change++)
        {
            var leader = group.Leader;
            group.Advance(TimeSpan.FromSeconds(tenure));
            group.Kill(leader);
            Assert.NotEqual(leader, group.Leader);
            group.Start(leader);
        }

        var left = TimeSpan.FromMilliseconds(Get(group).TimeToLive!.Value);
        var counted = TimeSpan.FromMinutes(10) - left;
        Assert.InRange(counted / (group.Time - start), 0.85, 1.01);
    }

    [Fact]
    public void Outage_of_running_servers_counts_for_a_renewal_only_as_long_as_an_election_may_take()
    {
        var group = CreateGroupWithRenewedKey();
        group.Servers.ToList().ForEach(group.Isolate);

        group.Advance(TimeSpan.FromMinutes(1));
        group.Servers.ToList().ForEach(group.Reconnect);

        Assert.InRange(Get(group).TimeToLive!.Value, 14_000, 20_000);
    }

    [Fact]
    public void Time_in_which_all_servers_are_down_does_not_count_for_a_renewal()
    {
        var group = CreateGroupWithRenewedKey();
        group.Servers.ToList().ForEach(group.Kill);

        group.Advance(TimeSpan.FromMinutes(1));
        group.Servers.ToList().ForEach(group.Start);

        Assert.InRange(Get(group).TimeToLive!.Value, 15_000, 20_000);
    }

    private static RaftTestGroup CreateGroupWithRenewedKey()
    {
        var group = new RaftTestGroup(3, static () => new KeyValueStateMachine());
        group.Apply(Put(Key, TimeSpan.FromSeconds(20)));
        group.Apply(KeyValueCommandCodec.Encode(KeyValueCommand.Renew(Key, 20_000)));
        return group;
    }

    private static byte[] Put(byte[] key, TimeSpan timeToLive) => KeyValueCommandCodec.Encode(
        KeyValueCommand.Put(key, default) with { TimeToLive = KeyValueCommand.ToMilliseconds(timeToLive) });

    private static KeyValueQueryResult.Value Get(RaftTestGroup group)
    {
        var result = group.Read((ReadOnlyMemory<byte>)KeyValueQuery.Get(Key).Encode());
        return (KeyValueQueryResult.Value)KeyValueQueryResult.Decode(result as byte[] ?? (ReadOnlyMemory<byte>)result!)!;
    }

    private static KeyValueResult ApplyTo(KeyValueStateMachine machine, byte[] command, long index, long logTime) =>
        KeyValueResult.Decode((byte[])machine.Apply(new Command(index, 1, command, null, default, 0) { LogTime = logTime })!)!;

    private static KeyValueQueryResult Query(KeyValueStateMachine machine, KeyValueQuery query) =>
        KeyValueQueryResult.Decode((byte[])machine.Query(query.Encode())!)!;

    private static KeyValueStateMachine Copy(KeyValueStateMachine machine)
    {
        var copy = new KeyValueStateMachine();
        using var restore = copy.BeginRestore();
        foreach (var block in machine.TakeSnapshot().Blocks())
        {
            restore.Add(block);
        }

        restore.Complete();
        return copy;
    }

    private sealed record Step(StepKind Kind, byte Key, long TimeToLive, long Pause);
}
