using System.Runtime.CompilerServices;
using Raft.Actors.Protocol.Payloads;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Outbox;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Rows;

/// <summary>Compares the memory that is counted for each kind of stored thing with the real heap.</summary>
[Collection(NonParallelTests.Name)]
[Trait("Category", LongTest.Category)]
public sealed class HeapUsageTests
{
    private const long FillBytes = 24 << 20;

    private static readonly EncodedPayload Payload = TypedPayloads.Encode(new Letter("text"));
    private static readonly AttemptRecord Failed = new(1, 1, 0, IsParked: false, new string('e', 500));

    private static readonly Dictionary<string, Func<int, StoredRow[]>> Kinds = new()
    {
        ["small rows"] = static number => [RowOf(number, bytes: 1)],
        ["rows of many sizes"] = static number => [RowOf(number, bytes: number % 4000)],
        ["index entries"] = static number => [StoredRow.Of([(byte)RowKind.Index, .. BitConverter.GetBytes(number)], [])],
        ["timers"] = static number => [TimerRows.ToRow(TimerOf(number))],
        ["timers with long names"] = static number => [TimerRows.ToRow(TimerOf(number) with { Name = $"{number,1000}" })],
        ["failing timers"] = static number => [TimerRows.ToRow(TimerOf(number) with { Record = Failed })],
        ["traced recurring timers"] = static number =>
        [
            TimerRows.ToRow(TimerOf(number) with
            {
                Recurrence = new Recurrence("30 2 * * *", "Europe/Berlin", MissedRuns.RunOnce),
                TraceParent = new string('0', 55),
            }),
        ],
        ["messages"] = static number => [MessageRows.ToRow(MessageOf(number))],
        ["messages with long keys"] = static number => [MessageRows.ToRow(MessageOf(number) with { Key = $"{number,1000}" })],
        ["failing messages"] = static number =>
            [MessageRows.ToRow(MessageOf(number)), MessageRows.ToRow(MessageOf(number).Id, Failed)],
    };

    public static TheoryData<string> KindNames => [.. Kinds.Keys];

    [Theory]
    [MemberData(nameof(KindNames))]
    public void Counted_memory_covers_the_heap(string kind)
    {
        var count = 0;
        var heap = MeasureHeap(Fill);
        var rows = Fill();

        Assert.InRange((double)heap / Count(rows), 0.5, 1.15);

        for (var number = 0; number < count; number++)
        {
            Array.ForEach(Kinds[kind](number), row => rows.Apply(new RowWrite(row.Key, null)));
        }

        Assert.Equal(0, Count(rows));

        AppliedRows Fill()
        {
            var filled = new AppliedRows();
            for (count = 0; Count(filled) < FillBytes; count++)
            {
                Array.ForEach(Kinds[kind](count), row => filled.Apply(row.ToWrite()));
            }

            return filled;
        }
    }

    [Theory]
    [InlineData("keys")]
    [InlineData("counters")]
    [InlineData("locks")]
    public void Quota_of_a_built_in_state_machine_covers_the_heap(string kind)
    {
        var heap = MeasureHeap(() => FillMachine(kind));

        Assert.InRange((double)heap / ((IQuotaReporter)FillMachine(kind)).Quota!.UsedBytes, 0.3, 1.15);
    }

    [Fact]
    public void Quota_refuses_timers_by_their_memory()
    {
        var configure = ScriptedGroup.With(static settings => settings with { Transactions = new() { Quota = 100_000 } });
        var group = new ScriptedGroup(1, static () => new Scripted<int>(), configure);
        var command = PostOffice.Command(static _ => { });

        var response = group.Try((object _, CommandContext context) =>
            Enumerable.Range(0, 400).ToList().ForEach(number => context.Schedule($"{number}", TimeSpan.FromDays(1), command)));

        Assert.IsType<QuotaExceeded>(response);
    }

    [Fact]
    public void Oldest_views_expire_when_their_undo_logs_exceed_the_budget()
    {
        const int Rows = 40_000;
        var undoBytes = MeasureHeap(() => Overwrite(rounds: 8)) - MeasureHeap(() => Overwrite(rounds: 0));
        var views = Overwrite(rounds: 8).Views;

        Assert.InRange(undoBytes, 0, FillBytes * 1.15);
        Assert.Throws<IOException>(() => views[0].Read().Count());
        Assert.Equal(Rows, views[^2].Read().Count(static row => row.Value.Length == 106));

        static (MemoryRowStore Store, List<IStoreView> Views) Overwrite(int rounds)
        {
            var store = new MemoryRowStore(new UndoBudget(FillBytes));
            var views = new List<IStoreView>();
            Fill(bytes: 100);
            for (var round = 1; round <= rounds; round++)
            {
                views.Add(store.TakeView());
                Fill(bytes: 100 + round);
            }

            return (store, views);

            void Fill(int bytes) => Enumerable.Range(0, Rows).ToList().ForEach(number => store.Put(RowOf(number, bytes)));
        }
    }

    /// <summary>
    /// Returns the bytes that a new object retains. The rest of the heap can shrink meanwhile, as when the array pool drops the
    /// buffers of earlier tests. So a measurement counts only if the heap returns to its earlier size without the object.
    /// </summary>
    private static long MeasureHeap(Func<object> create)
    {
        for (var attempt = 0; attempt < 10; attempt++)
        {
            var before = GC.GetTotalMemory(forceFullCollection: true);
            var during = MeasureWhileAlive(create);
            if (Math.Abs(GC.GetTotalMemory(forceFullCollection: true) - before) < (during - before) / 20)
            {
                return during - before;
            }
        }

        throw new InvalidOperationException("the heap did not return to its earlier size in any attempt");
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static long MeasureWhileAlive(Func<object> create)
    {
        var subject = create();
        var heap = GC.GetTotalMemory(forceFullCollection: true);
        GC.KeepAlive(subject);
        return heap;
    }

    private static IStateMachine FillMachine(string kind)
    {
        IStateMachine machine = kind == "keys" ? new KeyValueStateMachine() : new Coordinator();
        for (var index = 1; index <= 40_000; index++)
        {
            var owner = $"owner {(index - 1) / 100}";
            ReadOnlyMemory<byte> command = kind switch
            {
                "keys" => KeyValueCommandCodec.Encode(KeyValueCommand.Put(BitConverter.GetBytes(index), new byte[1])),
                "counters" => CoordinationJson.Write(new Add($"{index}", 1)),
                _ when index % 100 == 1 => CoordinationJson.Write(new Enter(owner, 5000, null)),
                _ => CoordinationJson.Write(new Acquire($"{index}", owner, 0, false, 1)),
            };
            machine.Apply(new Command(index, 1, command, null, default, 0));
        }

        return machine;
    }

    private static long Count(AppliedRows rows) =>
        rows.QuotaBytes + rows.Outbox.UsageByType.Values.Sum(static usage => usage.MemoryBytes);

    private static StoredRow RowOf(int number, int bytes) =>
        StoredRow.Of([.. RowKeys.TablePrefix("t"), .. BitConverter.GetBytes(number)], new byte[bytes]);

    private static PendingTimer TimerOf(int number) => new(new TimerId(number, 0), $"hold/{number}", number, false, Payload);

    private static PendingMessage MessageOf(int number) => new(new OutboxId(number, 0, 0), "shop", $"{number}", Payload);
}
