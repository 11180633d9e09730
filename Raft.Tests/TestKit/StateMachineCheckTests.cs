using System.Text;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.TestKit;

/// <summary>
/// Tests that a correct state machine passes <see cref="StateMachineCheck"/>, and that each kind of bug gets a specific
/// diagnosis.
/// </summary>
public sealed class StateMachineCheckTests(ITestOutputHelper output)
{
    [Fact]
    public void Correct_state_machine_passes_with_the_same_digest_in_every_process() =>
        Assert.Equal(
            "b2acec2d341db538",
            new StateMachineCheck(() => new Ledger()) { Queries = ["bob", "transfers"] }.Run(Ledger.DrawCommand));

    [Fact]
    public void Reading_the_clock_is_reported_at_the_offending_command()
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
    [Trait("Category", LongTest.Category)]
    public void Field_omitted_from_the_snapshot_is_named_in_the_error()
    {
        var message = MessageOf(() => new ForgetfulLedger(), "transfers");

        Assert.Contains("its snapshot does not contain its whole state", message, StringComparison.Ordinal);
        Assert.Contains("result of \"transfers\" is 0, not 1", message, StringComparison.Ordinal);
        Assert.Contains("field Transfers is 0, not 1", message, StringComparison.Ordinal);
        Assert.Contains("  2. Transfer ", message, StringComparison.Ordinal);
        Assert.DoesNotContain("  3. ", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Field_listed_in_IgnoredFields_is_not_compared() =>
        new StateMachineCheck(() => new ForgetfulLedger()) { IgnoredFields = ["Transfers"] }.Run(Ledger.DrawCommand);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Random_numbers_new_GUIDs_and_culture_dependence_are_detected()
    {
        Assert.Matches(@"returned \d+ on one instance, \d+ on the other", MessageForResult(static _ => Random.Shared.Next()));
        Assert.Matches(@"returned \S{36} on one instance, \S{36} on the other", MessageForResult(static _ => Guid.NewGuid()));
        Assert.Matches("returned \"0.5\" on one instance, \"0,5\" on the other", MessageForResult(static _ => $"{0.5}"));
    }

    [Fact]
    public void Command_that_makes_Apply_throw_is_named_in_the_error()
    {
        var message = MessageForResult(static deposit =>
            deposit.Account == "eve" ? throw new KeyNotFoundException("no eve") : null);

        Assert.Contains("Apply must not throw", message, StringComparison.Ordinal);
        Assert.Contains("At command 1 (Deposit { Account: \"eve\"", message, StringComparison.Ordinal);
        Assert.Contains("threw KeyNotFoundException: no eve", message, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(Fault.ShowsLaterCommands, "its snapshot changes while it is read")]
    [InlineData(Fault.RestoresInPlace, "an abandoned restore changes its state")]
    [InlineData(Fault.AddsToTheOldState, "a restore keeps part of the old state")]
    [InlineData(Fault.KeepsTheLibrarysBuffer, "its snapshot does not contain its whole state")]
    public void Each_violation_of_the_snapshot_contract_is_detected(Fault fault, string rule)
    {
        var check = new StateMachineCheck(() => new WordList(fault));

        var error = Assert.Throws<StateMachineCheckException>(() => check.Run(random => Word(random)));

        output.WriteLine(error.Message);
        Assert.Contains(rule, error.Message, StringComparison.Ordinal);
        new StateMachineCheck(() => new WordList(Fault.None)).Run(random => Word(random));
    }

    [Fact]
    public void Check_starts_from_the_given_snapshot_of_an_earlier_release()
    {
        var old = new Ledger();
        old.Apply(new Command(1, 1, default, new Deposit("bob", 5), default, 0));
        var snapshot = StateMachineCheck.WriteSnapshot(old);

        new StateMachineCheck(() => new Ledger()) { Snapshot = snapshot, Queries = ["bob"] }.Run(Ledger.DrawCommand);

        var error = Assert.Throws<StateMachineCheckException>(() =>
            new StateMachineCheck(() => new WordList(Fault.None)) { Snapshot = snapshot }.Run([Word(new Random(1))]));
        output.WriteLine(error.Message);
        Assert.Contains("At the beginning:\n  * threw FormatException", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "2")]
    [InlineData(1, "1")]
    public void Command_version_defaults_to_the_highest_supported_and_can_be_overridden(int? version, string expected)
    {
        var seen = new HashSet<int>();

        new StateMachineCheck(() => new Versioned(seen)) { Version = version }.Run([Encoding.UTF8.GetBytes("a")]);

        Assert.Equal(expected, string.Join(' ', seen));
    }

    private static byte[] Word(Random random) => [(byte)('a' + random.Next(26))];

    private string MessageForResult(Func<Deposit, object?> resultOf) => MessageOf(() => new OddLedger(resultOf));

    private string MessageOf(Func<IStateMachine> factory, params object[] queries)
    {
        var error = Assert.Throws<StateMachineCheckException>(() =>
            new StateMachineCheck(factory) { Queries = queries }.Run(Ledger.DrawCommand));
        output.WriteLine(error.Message);
        return error.Message;
    }

    public enum Fault
    {
        None,
        ShowsLaterCommands,
        RestoresInPlace,
        AddsToTheOldState,
        KeepsTheLibrarysBuffer,
    }

    private sealed class OddLedger(Func<Deposit, object?> resultOf) : Ledger
    {
        public override object? Apply(in Command command) =>
            command.Value is Deposit deposit ? resultOf(deposit) : base.Apply(in command);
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

        public IStateMachineRestore BeginRestore() => new StreamRestore(static _ => static () => { });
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
                for (var index = 0; index < words.Count; index++)
                {
                    yield return words[index];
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

            public void Check()
            {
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
