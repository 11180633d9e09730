using System.Runtime.InteropServices;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.TestKit;

/// <summary>
/// Tests <see cref="ReleaseCheck.Replay"/>, and the check of canonical snapshots in <see cref="StateMachineCheck"/>.
/// </summary>
public sealed class ReplayTests : IDisposable
{
    private static readonly object[] Commands = [new Sell(1.5), "text", new byte[] { 1 }, 2.5, new Sell(19.99), new Sell(3)];

    private readonly TemporaryDirectory _directory = new();

    private ReleaseCheck Check => new(_directory["recording.jsonl"]) { AddsSamples = true };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Replay_on_an_unchanged_state_machine_passes_and_leaves_the_recording_unchanged()
    {
        Check.Replay(static () => new CashRegister(), Commands);
        var recorded = File.ReadAllLines(_directory["recording.jsonl"]);

        Check.Replay(static () => new CashRegister(), [new Sell(7)]);

        Assert.Equal(1 + Commands.Length, recorded.Length);
        Assert.Equal(recorded, File.ReadAllLines(_directory["recording.jsonl"]));
    }

    [Theory]
    [InlineData(true, "the result is 2148, but 2149 was recorded")]
    [InlineData(false, "the state's hash is")]
    public void Replay_with_changed_rounding_reports_the_first_differing_command_and_both_runtimes(
        bool returnsTotal, string difference)
    {
        Check.Replay(() => new CashRegister { ReturnsTotal = returnsTotal }, Commands);
        var file = _directory["recording.jsonl"];
        File.WriteAllText(file, File.ReadAllText(file).Replace(RuntimeInformation.FrameworkDescription, ".NET 9.0.1"));

        var message = FailureOf(() => new CashRegister { ReturnsTotal = returnsTotal, TruncatesFrom = 0 });

        Assert.Contains("After command 5 (Sell { Price: 19.99 })", message, StringComparison.Ordinal);
        Assert.Contains(difference, message, StringComparison.Ordinal);
        Assert.Matches(@"Recorded by Raft.Tests \d\S+ on .NET 9.0.1", message);
        Assert.Matches($@"Replayed by Raft.Tests \d\S+ on {RuntimeInformation.FrameworkDescription}", message);
    }

    [Fact]
    public void Replay_uses_the_recorded_command_version()
    {
        Check.Replay(static () => new CashRegister(), Commands);

        Check.Replay(static () => new CashRegister { SupportedVersion = 1, TruncatesFrom = 1 }, Commands);

        File.Delete(_directory["recording.jsonl"]);
        Check.Replay(static () => new CashRegister { SupportedVersion = 1 }, Commands);
        Assert.Contains("command 5", FailureOf(static () => new CashRegister { TruncatesFrom = 1 }), StringComparison.Ordinal);
    }

    [Fact]
    public void Replay_with_another_snapshot_format_reports_that_the_state_cannot_be_compared()
    {
        Check.Replay(static () => new CashRegister(), Commands);

        Assert.Contains(
            "state cannot be compared", FailureOf(static () => new CashRegister { Format = "2" }), StringComparison.Ordinal);
    }

    [Fact]
    public void Replay_fails_on_a_missing_recording_in_CI_and_on_an_invalid_one_anywhere()
    {
        var inCi = new ReleaseCheck(_directory["recording.jsonl"]) { AddsSamples = false };
        var missing = Assert.Throws<StateMachineCheckException>(() => inCi.Replay(static () => new CashRegister(), Commands));
        Assert.Contains("is missing", missing.Message, StringComparison.Ordinal);

        Check.Run(new Sell(1));
        Assert.Contains("is not a recording", FailureOf(static () => new CashRegister()), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void StateMachineCheck_reports_a_canonical_snapshot_that_depends_on_restores()
    {
        Run(static items => JsonSnapshot.Of(items));

        var failure = Assert.Throws<StateMachineCheckException>(() => Run(static items => JsonSnapshot.Of(items.ToList())));

        Assert.Contains("its canonical snapshot differs between equal states", failure.Message, StringComparison.Ordinal);

        static void Run(Func<HashSet<int>, IStateMachineSnapshot> snapshotOf) =>
            new StateMachineCheck(() => new Toggles(snapshotOf)) { ComparesSnapshots = false }
                .Run(static random => random.Next(9));
    }

    private string FailureOf(Func<IStateMachine> factory) =>
        Assert.Throws<StateMachineCheckException>(() => Check.Replay(factory, Commands)).Message;

    private sealed record Sell(double Price);

    private sealed class CashRegister : IStateMachine, IVersionedStateMachine
    {
        private long _cents;

        public int SupportedVersion { get; init; }

        public int TruncatesFrom { get; init; } = int.MaxValue;

        public bool ReturnsTotal { get; init; }

        public string Format { get; init; } = "1";

        public object? Apply(in Command command)
        {
            var cents = (command.Value as Sell)?.Price * 100 ?? 0;
            _cents += (long)(command.Version >= TruncatesFrom ? cents : Math.Round(cents));
            return ReturnsTotal ? _cents : null;
        }

        public object? Query(object query) => _cents;

        public IStateMachineSnapshot TakeSnapshot() =>
            StreamSnapshot.Canonical(stream => stream.Write(BitConverter.GetBytes(_cents)), Format);

        public IStateMachineRestore BeginRestore() => throw new NotSupportedException();
    }

    private sealed class Toggles(Func<HashSet<int>, IStateMachineSnapshot> snapshotOf) : IStateMachine
    {
        private HashSet<int> _items = [];

        public object? Apply(in Command command) => _items.Remove((int)command.Value!) || _items.Add((int)command.Value);

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => snapshotOf(_items);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<HashSet<int>>(items => _items = items);
    }
}
