using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Transactions;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Tables.Transactions;

public sealed class IdempotencyTests
{
    private static readonly RunScript Increment = Scripts.Command<Scripted<long>>(static (sum, _) => $"{++sum.Data}");

    [Fact]
    public void Repeat_returns_the_first_result_concurrently_and_after_a_restart_and_a_restore()
    {
        var group = new ScriptedGroup(3, static () => new Scripted<long>());
        var together = group.AskTogether(Keyed("a"), Keyed("a"), Keyed("b"));
        var backup = group.BackUp();
        group.Deploy(static () => new Scripted<long>());
        var restarted = group.AskTogether(Keyed("a"), Keyed("c"), Keyed("d"));
        group.Restore(backup);
        var restored = group.AskTogether(Keyed("b"), Keyed("d"));

        Assert.Equal("1 1 2 1 3 4 2 3", string.Join(' ', together.Concat(restarted).Concat(restored).Select(ResultOf)));
    }

    [Fact]
    public void Key_belongs_to_the_first_command_that_succeeds()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<long>());
        var failing = Keyed("a") with { Command = Scripts.Command<object>(static (_, _) => throw new ArithmeticException()) };

        Assert.IsType<CommandFailed>(group.Ask(failing));
        Assert.Equal("1", ResultOf(group.Ask(Keyed("a"))));
        Assert.Equal(RaftOutcome.NotDone, Assert.IsType<IdempotencyConflict>(group.Ask(failing)).Outcome);
        Assert.All(["", new string('k', 513), "\ud800"], key => Assert.IsType<InvalidRequest>(group.Ask(Keyed(key))));
    }

    [Fact]
    public async Task Low_level_state_machine_refuses_a_key()
    {
        var client = new RaftTestGroup(1, static () => (IStateMachine)new TestStateMachine([]), typeof(RunScript)).Client();

        var refusal = await Assert.ThrowsAsync<RaftRequestException>(() => client.ApplyAsync(Increment, "a"));

        Assert.Contains("idempotency key", Assert.IsType<InvalidRequest>(refusal.Failure).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Keys_fill_the_quota_until_an_idle_group_sweeps_them()
    {
        var retention = TimeSpan.FromMinutes(2);
        var limits = new TransactionSettings { Quota = 64_000, MaxBytes = 16_384, IdempotencyRetention = retention };
        var configure = ScriptedGroup.With(all => all with { Transactions = limits });
        var group = new ScriptedGroup(3, static () => new Scripted<long>(), configure);
        Assert.Equal("1", ResultOf(group.Ask(Keyed("0"))));
        var responses = group.AskTogether([.. Enumerable.Range(1, 500).Select(static number => Keyed($"{number}"))]);
        Assert.Contains(responses, static response => response is QuotaExceeded);

        group.Advance(seconds: 115);
        Assert.Equal("1", ResultOf(group.Ask(Keyed("0"))));
        group.Advance(seconds: 30);

        Assert.Empty(group.RowsOf(RowKind.Idempotency).Concat(group.RowsOf(RowKind.IdempotencyAge)));
        Assert.Equal($"{responses.OfType<Applied>().Count() + 2}", ResultOf(group.Ask(Keyed("0"))));
    }

    [Fact]
    public void Later_release_recognizes_a_repeat_but_never_misreads_its_result()
    {
        var first = Run<Pay, Paid>([], new Pay(5, ["a", "b"], new() { ["x"] = 0, ["y"] = 1 }), new Paid(5));
        var rows = Assert.IsType<SucceededEvaluation>(first).Writes;
        var same = new WiderPay(new() { ["y"] = 1, ["x"] = 0 }, ["b", "a"], 5);
        WiderPay[] others =
        [
            same with { Amount = 0 }, same with { Note = "" }, same with { Rate = 0 }, same with { Tags = ["a"] },
            same with { Shares = new() { ["y"] = 1 } },
        ];

        Assert.Empty(Assert.IsType<SucceededEvaluation>(Run(rows, same, new Paid(6))).Writes);
        Assert.All(others, other => Assert.Equal(RaftOutcome.NotDone, ConflictOf(Run(rows, other, new Paid(6)))));
        Assert.Equal(RaftOutcome.Unknown, ConflictOf(Run(rows, same, new RetypedPaid("6"))));
    }

    [Fact]
    public void Order_of_a_sequence_distinguishes_commands() =>
        Assert.Equal(RaftOutcome.NotDone, ConflictOf(Repeat(new Reorder([1, 2]), new Reorder([2, 1]))));

    [Fact]
    public void Zero_with_a_fraction_equals_only_zero()
    {
        Assert.Equal(RaftOutcome.NotDone, ConflictOf(Repeat(new Charge(Limit: 0.00m), new Charge())));
        Assert.Equal(RaftOutcome.NotDone, ConflictOf(Repeat(new Charge(Rate: 0.00m), new Charge())));
        Assert.Empty(WritesOf(Repeat(new Charge(0.00m, 0.00m, 0.00m), new Charge(0m, 0m, 0m))));
    }

    [Fact]
    public void Null_and_zero_differ_in_any_kind_of_member()
    {
        Limits[] commands =
        [
            new(), new(Tuple: (0, 0)), new(Pair: new(0, 0)), new(Items: [(0, null)]), new(Items: [(0, 0)]), new(Text: (0, "")),
            new(Wrapped: new(0)),
        ];

        foreach (var (one, other) in commands.SelectMany(_ => commands, static (one, other) => (one, other)))
        {
            Assert.Equal(ReferenceEquals(one, other), Repeat(one, other) is SucceededEvaluation);
        }
    }

    [Fact]
    public void Extension_data_distinguishes_commands()
    {
        Assert.Empty(WritesOf(Repeat(PatchOf("1"), PatchOf("1"))));
        Assert.Equal(RaftOutcome.NotDone, ConflictOf(Repeat(PatchOf("1"), PatchOf("2"))));

        static Patch PatchOf(string json) => new() { Fields = new() { ["size"] = JsonElement.Parse(json) } };
    }

    [Fact]
    public void Release_with_another_default_recognizes_a_repeat() =>
        Assert.Empty(WritesOf(Repeat(new Charge(Rate: 3), new DearerCharge(Rate: 3))));

    [Fact]
    public void Release_that_declares_another_result_refuses_a_repeat()
    {
        var rows = WritesOf(Run<Charge, long>([], new Charge(), 1));

        Assert.Equal(RaftOutcome.Unknown, ConflictOf(Run(rows, new ReceiptedCharge(), new Paid(1))));
    }

    [Theory]
    [InlineData(1000, 999, false)]
    [InlineData(999, 1000, false)]
    [InlineData(1000, 1000, true)]
    public void Key_expires_once_both_wall_time_and_log_time_have_passed(long wallTime, long logTime, bool isSwept)
    {
        var machine = new Till<Charge, long>(1);
        Array.ForEach(WritesOf(Run<Charge, long>([], new Charge(), 1)), row => machine.Rows.Apply(row.ToWrite()));
        var codec = TypedPayloads.CodecOf(machine.MessageTypes);
        var sweep = new EncodedPayload(PayloadFormat.Bytes, EffectFormat.WriteKeySweep());
        var input = new TransactionInput(new(1, 2), sweep, machine.Rows.Store, wallTime, logTime, new(0, ""), codec, 1 << 20);

        var writes = WritesOf(new CommandRun(machine, input with { IdempotencyRetention = TimeSpan.FromSeconds(1) }).Evaluate());

        Assert.Equal(isSwept, Array.Exists(writes, static row => row.KeySpan[0] == (byte)RowKind.Idempotency));
    }

    private static RaftOutcome ConflictOf(Evaluation evaluation) =>
        Assert.IsType<IdempotencyConflict>(Assert.IsType<RefusedEvaluation>(evaluation).Refusal).Outcome;

    private static StoredRow[] WritesOf(Evaluation evaluation) => Assert.IsType<SucceededEvaluation>(evaluation).Writes;

    private static Evaluation Repeat<TFirst, TSecond>(TFirst first, TSecond second)
        where TFirst : IRaftCommand<long>
        where TSecond : IRaftCommand<long> => Run(WritesOf(Run<TFirst, long>([], first, 1)), second, 2L);

    private static Apply Keyed(string key) => new(Increment) { IdempotencyKey = key };

    private static object? ResultOf(object response) => Assert.IsType<Applied>(response).Result;

    private static Evaluation Run<TCommand, TResult>(StoredRow[] rows, TCommand command, TResult result)
        where TCommand : IRaftCommand<TResult>
    {
        var machine = new Till<TCommand, TResult>(result);
        Array.ForEach(rows, row => machine.Rows.Apply(row.ToWrite()));
        var codec = TypedPayloads.CodecOf(machine.MessageTypes);
        var input = new TransactionInput(new(1, 1), codec.Encode(command), machine.Rows.Store, 0, 0, new(0, ""), codec, 1 << 20);
        return new CommandRun(machine, input with { IdempotencyKey = "a" }).Evaluate();
    }

    [PayloadName("pay")]
    internal sealed record Pay(int Amount, HashSet<string> Tags, Dictionary<string, int> Shares) : IRaftCommand<Paid>;

    [PayloadName("pay")]
    internal sealed record WiderPay(
        Dictionary<string, int> Shares, HashSet<string> Tags, int Amount, string? Note = null, int Rate = 3)
        : IRaftCommand<Paid>, IRaftCommand<RetypedPaid>;

    [PayloadName("paid")]
    internal sealed record Paid(int Amount);

    [PayloadName("paid")]
    internal sealed record RetypedPaid(string Amount);

    internal sealed record Reorder(IReadOnlyCollection<int> Items) : IRaftCommand<long>;

    [PayloadName("keyed-charge")]
    internal sealed record Charge(decimal? Limit = null, decimal Rate = 3, decimal Fee = 0) : IRaftCommand<long>;

    [PayloadName("keyed-charge")]
    internal sealed record DearerCharge(decimal? Limit = null, decimal Rate = 5, decimal Fee = 0) : IRaftCommand<long>;

    [PayloadName("keyed-charge")]
    internal sealed record ReceiptedCharge(decimal Rate = 3) : IRaftCommand<Paid>;

    internal sealed record Patch : IRaftCommand<long>
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Fields { get; set; }
    }

    private sealed class Till<TCommand, TResult> : TypedStateMachine<long>
        where TCommand : IRaftCommand<TResult>
    {
        public Till(TResult result) => Command<TCommand, TResult>(_ => result);
    }

    private sealed record Limits(
        (int, int?) Tuple = default, KeyValuePair<int, int?> Pair = default, (int, int?)[]? Items = null,
        (int, string?) Text = default, Option Wrapped = default) : IRaftCommand<long>;

    [JsonConverter(typeof(OptionConverter))]
    private readonly record struct Option(int? Value);

    private sealed class OptionConverter : JsonConverter<Option>
    {
        public override Option Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<int?>(ref reader));

        public override void Write(Utf8JsonWriter writer, Option value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Value);
    }
}
