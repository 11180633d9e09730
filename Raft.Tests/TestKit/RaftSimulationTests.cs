using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.TestKit;

/// <summary>
/// Tests the simulation of user state machines: a correct one passes, and bugs that appear only under faults are found.
/// </summary>
public sealed class RaftSimulationTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Correct_state_machine_passes_under_many_faults()
    {
        var results = Enumerable.Range(1, 2).Select(seed => Run(() => new Ledger(), seed)).ToArray();

        output.WriteLine(string.Join('\n', results.AsEnumerable()));
        Assert.True(results.Sum(static result => result.Commands) > 200);
        Assert.True(results.Sum(static result => result.Faults) > 30);
        Assert.True(results.Sum(static result => result.Restores) > 5);
        Assert.Equal(results[0], Run(() => new Ledger(), 1));
    }

    [Fact]
    public void State_machine_that_reads_the_clock_is_reported_as_diverging()
    {
        var message = MessageOf(() => new ClockLedger());

        Assert.Contains("its replicas differ", message, StringComparison.Ordinal);
        Assert.Matches(@"n\d returned 20\S+, n\d returned 20\S+", message);
        Assert.Contains("Seed ", message, StringComparison.Ordinal);
    }

    [Fact]
    public void Field_omitted_from_the_snapshot_is_reported_after_a_restore() =>
        Assert.Contains("Transfers", MessageOf(() => new ForgetfulLedger()), StringComparison.Ordinal);

    [Fact]
    public void State_machine_whose_results_depend_on_batching_is_reported_as_diverging() =>
        Assert.Contains("its replicas differ", MessageOf(() => new HastyLedger()), StringComparison.Ordinal);

    private string MessageOf(Func<IStateMachine> factory)
    {
        var error = Assert.Throws<StateMachineCheckException>(() =>
        {
            for (var seed = 1; seed <= 10; seed++)
            {
                Run(factory, seed);
            }
        });
        output.WriteLine(error.Message);
        return error.Message;
    }

    private static RaftSimulationResult Run(Func<IStateMachine> factory, int seed) =>
        new RaftSimulation(factory) { Types = [typeof(Deposit), typeof(Transfer)], Queries = ["bob", "eve"] }.Run(
            seed, Ledger.DrawCommand);

    /// <summary>A faulty ledger that returns the last result of a batch for every command in it.</summary>
    private sealed class HastyLedger : Ledger, IStateMachine
    {
        public void ApplyBatch(ReadOnlySpan<Command> commands, Span<object?> results)
        {
            foreach (var command in commands)
            {
                results.Fill(Apply(in command));
            }
        }
    }
}
