using System.Text;
using Raft.Actors.StateMachine;
using Raft.TestKit;

namespace Raft.Tests.TestKit;

/// <summary>
/// Tests that a correct state machine passes the check, and that each kind of bug gets a specific diagnosis.
/// </summary>
public sealed class StateMachineCheckTests(ITestOutputHelper output)
{
    [Fact]
    public void A_right_state_machine_passes_and_gives_the_same_digest_in_every_process() =>
        Assert.Equal(
            "b2acec2d341db538",
            new StateMachineCheck(() => new Ledger()) { Queries = ["bob", "transfers"] }.Run(Ledger.DrawCommand));

    [Fact]
    public void One_that_reads_the_clock_is_caught_at_the_command_that_does_so()
    {
        var message = MessageOf(() => new ClockLedger());

        Assert.Contains("it is not deterministic", message, StringComparison.Ordinal);
        Assert.Matches("""At command 1 \(Deposit { Account: "\w+", Amount: \d+ }\):""", message);
        Assert.Matches(@"returned 20\S+Z on one instance, 20\S+Z on the other", message);
        Assert.Contains("use Command.Timestamp", message, StringComparison.Ordinal);
        Assert.Contains("  1. Deposit ", message, StringComparison.Ordinal);
        Assert.DoesNotContain("  2. ", message, StringComparison.Ordinal);
    }

    [Fact]
    public void One_whose_snapshot_forgets_a_field_is_told_which()
    {
        var message = MessageOf(() => new ForgetfulLedger(), "transfers");

        Assert.Contains("its snapshot does not contain its whole state", message, StringComparison.Ordinal);
        Assert.Contains("answer to \"transfers\" is 0, not 1", message, StringComparison.Ordinal);
        Assert.Contains("field Transfers is 0, not 1", message, StringComparison.Ordinal);
        Assert.Contains("  2. Transfer ", message, StringComparison.Ordinal);
        Assert.DoesNotContain("  3. ", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_field_that_is_no_state_may_be_named() =>
        new StateMachineCheck(() => new ForgetfulLedger()) { IgnoredFields = ["Transfers"] }.Run(Ledger.DrawCommand);

    [Fact]
    public void Random_numbers_new_ids_and_cultures_give_themselves_away()
    {
        Assert.Matches(@"returned \d+ on one instance, \d+ on the other", MessageOfAnswer(static _ => Random.Shared.Next()));
        Assert.Matches(@"returned \S{36} on one instance, \S{36} on the other", MessageOfAnswer(static _ => Guid.NewGuid()));
        Assert.Matches("returned \"0.5\" on one instance, \"0,5\" on the other", MessageOfAnswer(static _ => $"{0.5}"));
    }

    [Fact]
    public void A_command_at_which_it_throws_is_named()
    {
        var message = MessageOfAnswer(static deposit =>
            deposit.Account == "eve" ? throw new KeyNotFoundException("no eve") : null);

        Assert.Contains("Apply must not throw", message, StringComparison.Ordinal);
        Assert.Contains("At command 1 (Deposit { Account: \"eve\"", message, StringComparison.Ordinal);
        Assert.Contains("threw KeyNotFoundException: no eve", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Fault.ShowsLaterCommands, "its snapshot changes while it is read")]
    [InlineData(Fault.RestoresInPlace, "an abandoned restore changes its state")]
    [InlineData(Fault.AddsToTheOldState, "a restore keeps part of the old state")]
    [InlineData(Fault.KeepsTheLibrarysBuffer, "its snapshot does not contain its whole state")]
    public void Each_rule_of_snapshots_is_checked(Fault fault, string rule)
    {
        var check = new StateMachineCheck(() => new WordList(fault));

        var thrown = Assert.Throws<StateMachineCheckException>(() => check.Run(random => Word(random)));

        output.WriteLine(thrown.Message);
        Assert.Contains(rule, thrown.Message, StringComparison.Ordinal);
        new StateMachineCheck(() => new WordList(Fault.None)).Run(random => Word(random));
    }

    [Fact]
    public void A_snapshot_of_an_earlier_release_is_where_it_begins()
    {
        var old = new Ledger();
        old.Apply(new Command(1, 1, default, new Deposit("bob", 5), default, 0));
        var snapshot = StateMachineCheck.WriteSnapshot(old);

        new StateMachineCheck(() => new Ledger()) { Snapshot = snapshot, Queries = ["bob"] }.Run(Ledger.DrawCommand);

        var thrown = Assert.Throws<StateMachineCheckException>(() =>
            new StateMachineCheck(() => new WordList(Fault.None)) { Snapshot = snapshot }.Run([Word(new Random(1))]));
        output.WriteLine(thrown.Message);
        Assert.Contains("At the beginning:\n  * threw FormatException", thrown.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "2")]
    [InlineData(1, "1")]
    public void The_groups_version_is_the_highest_or_the_one_that_is_named(int? version, string expected)
    {
        var seen = new HashSet<int>();

        new StateMachineCheck(() => new Versioned(seen)) { Version = version }.Run([Encoding.UTF8.GetBytes("a")]);

        Assert.Equal(expected, string.Join(' ', seen));
    }

    private static byte[] Word(Random random) => [(byte)('a' + random.Next(26))];

    private string MessageOfAnswer(Func<Deposit, object?> answer) => MessageOf(() => new OddLedger(answer));

    private string MessageOf(Func<IStateMachine> factory, params object[] queries)
    {
        var thrown = Assert.Throws<StateMachineCheckException>(() =>
            new StateMachineCheck(factory) { Queries = queries }.Run(Ledger.DrawCommand));
        output.WriteLine(thrown.Message);
        return thrown.Message;
    }

    public enum Fault
    {
        None,
        ShowsLaterCommands,
        RestoresInPlace,
        AddsToTheOldState,
        KeepsTheLibrarysBuffer,
    }

    private sealed class OddLedger(Func<Deposit, object?> answer) : Ledger
    {
        public override object? Apply(in Command command) =>
            command.Value is Deposit deposit ? answer(deposit) : base.Apply(in command);
    }

    private sealed class Versioned(HashSet<int> seen) : IStateMachine, IVersionedStateMachine
    {
        public int SupportedVersion => 2;

        public object? Apply(in Command command)
        {
            seen.Add(command.Version);
            return null;
        }

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(static _ => { });

        public IStateMachineRestore BeginRestore() => new StreamRestore(static _ => { });
    }

    /// <summary>A state machine that stores every word, and writes one snapshot block per word.</summary>
    private sealed class WordList(Fault fault) : IStateMachine
    {
        private List<ReadOnlyMemory<byte>> _words = [];

        public object? Apply(in Command command)
        {
            _words.Add(command.Bytes);
            return null;
        }

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => new Blocks(fault == Fault.ShowsLaterCommands ? _words : [.. _words]);

        public IStateMachineRestore BeginRestore() => new Restore(this, fault);

        private sealed class Blocks(List<ReadOnlyMemory<byte>> words) : IStateMachineSnapshot
        {
            IEnumerable<ReadOnlyMemory<byte>> IStateMachineSnapshot.Blocks()
            {
                for (var place = 0; place < words.Count; place++)
                {
                    yield return words[place];
                }
            }

            public void Dispose()
            {
            }
        }

        private sealed class Restore(WordList list, Fault fault) : IStateMachineRestore
        {
            private readonly List<ReadOnlyMemory<byte>> _words = [];

            public void Add(ReadOnlyMemory<byte> block)
            {
                if (block.Length != 1)
                {
                    throw new FormatException("a word is one letter");
                }

                var words = fault == Fault.RestoresInPlace ? list._words : _words;
                words.Add(fault == Fault.KeepsTheLibrarysBuffer ? block : block.ToArray());
            }

            public void Complete() => list._words = fault switch
            {
                Fault.AddsToTheOldState => [.. list._words, .. _words],
                Fault.RestoresInPlace => list._words,
                _ => _words,
            };

            public void Dispose()
            {
            }
        }
    }
}
