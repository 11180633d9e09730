using CsCheck;
using Raft.Simulation.Linearizability;
using Raft.Simulation.Registers;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Simulation;

/// <summary>Tests the linearizability checker on histories for which the correct verdict is known.</summary>
public sealed class LinearizabilityCheckerTests
{
    private readonly List<Operation> _history = [];

    [Fact]
    public void Empty_history_is_linearizable() => AssertLinearizable();

    [Fact]
    public void Read_that_sees_a_completed_write_is_linearizable()
    {
        Write(1, start: 1, end: 2, before: 0);
        Read(start: 3, end: 4, returns: 1);
        AssertLinearizable();
    }

    [Fact]
    public void Read_that_misses_a_completed_write_is_a_violation()
    {
        Write(1, start: 1, end: 2, before: 0);
        Read(start: 3, end: 4, returns: 0);
        AssertNotLinearizable("Read");
    }

    [Fact]
    public void Read_concurrent_with_a_write_may_return_the_old_or_new_value()
    {
        Write(1, start: 1, end: 6, before: 0);
        Read(start: 2, end: 3, returns: 0);
        Read(start: 4, end: 5, returns: 1);
        AssertLinearizable();
    }

    [Fact]
    public void Later_read_that_returns_an_older_value_is_a_violation()
    {
        Write(1, start: 1, end: 6, before: 0);
        Read(start: 2, end: 3, returns: 1);
        Read(start: 4, end: 5, returns: 0);
        AssertNotLinearizable("Read");
    }

    [Fact]
    public void Lost_acknowledged_write_is_detected_by_the_next_write()
    {
        Write(1, start: 1, end: 2, before: 0);
        Write(2, start: 3, end: 4, before: 0);
        AssertNotLinearizable("Write 2");
    }

    [Fact]
    public void Write_with_unknown_outcome_may_take_effect()
    {
        Call(OperationKind.Write, 1, start: 1);
        Read(start: 2, end: 3, returns: 1);
        AssertLinearizable();
    }

    [Fact]
    public void Write_with_unknown_outcome_may_have_no_effect()
    {
        Call(OperationKind.Write, 1, start: 1);
        Read(start: 2, end: 3, returns: 0);
        AssertLinearizable();
    }

    [Fact]
    public void Write_with_unknown_outcome_may_take_effect_long_after_its_call()
    {
        Call(OperationKind.Write, 1, start: 1);
        Read(start: 2, end: 3, returns: 0);
        Write(2, start: 4, end: 5, before: 0);
        Read(start: 6, end: 7, returns: 1);
        AssertLinearizable();
    }

    [Fact]
    public void Write_with_unknown_outcome_that_takes_effect_twice_is_a_violation()
    {
        Call(OperationKind.Write, 1, start: 1);
        Read(start: 2, end: 3, returns: 1);
        Write(2, start: 4, end: 5, before: 1);
        Read(start: 6, end: 7, returns: 1);
        AssertNotLinearizable("Read");
    }

    [Fact]
    public void Write_visible_before_its_call_is_a_violation()
    {
        Read(start: 1, end: 2, returns: 1);
        Call(OperationKind.Write, 1, start: 3);
        AssertNotLinearizable("Read");
    }

    [Fact]
    public void Visible_write_that_was_reported_as_not_applied_is_a_violation()
    {
        Call(OperationKind.Write, 1, start: 1).NotDone(2);
        Read(start: 3, end: 4, returns: 1);
        AssertNotLinearizable("Read");
    }

    [Fact]
    public void Two_successful_CompareAndSets_of_the_same_value_are_a_violation()
    {
        Write(1, start: 1, end: 2, before: 0);
        Call(OperationKind.CompareAndSet, 2, start: 3, expected: 1).Done(6, result: 1);
        Call(OperationKind.CompareAndSet, 3, start: 4, expected: 1).Done(7, result: 1);
        AssertNotLinearizable("CompareAndSet");
    }

    [Fact]
    public void Failed_CompareAndSet_may_observe_a_concurrent_one()
    {
        Write(1, start: 1, end: 2, before: 0);
        Call(OperationKind.CompareAndSet, 2, start: 3, expected: 1).Done(6, result: 1);
        Call(OperationKind.CompareAndSet, 3, start: 4, expected: 1).Done(7, result: 2);
        AssertLinearizable();
    }

    [Fact]
    public void Keys_are_checked_independently()
    {
        Write(1, start: 1, end: 2, before: 0);
        Read(start: 3, end: 4, returns: 0, key: 1);
        AssertLinearizable();
    }

    [Fact]
    public void Search_stays_tractable_with_many_writes_of_unknown_outcome()
    {
        for (var i = 1; i <= 200; i++)
        {
            Call(OperationKind.Write, i, start: i);
        }

        for (var i = 1; i <= 200; i++)
        {
            Read(start: 1000 + (2 * i), end: 1001 + (2 * i), returns: 201 - i);
        }

        AssertLinearizable();
    }

    [Fact]
    public void Search_stays_tractable_with_many_concurrent_reads()
    {
        for (var i = 1; i <= 60; i++)
        {
            Read(start: i, end: 1000 + i, returns: 0);
        }

        Write(1, start: 100, end: 2000, before: 0);
        Write(2, start: 2001, end: 2002, before: 3);
        AssertNotLinearizable("Write 2");
    }

    /// <summary>
    /// The search detects a wrongly ordered write only when that write returns, so it could explore too many orders first.
    /// </summary>
    [Fact]
    public void Search_stays_tractable_with_reads_concurrent_with_many_writes()
    {
        for (var i = 1; i <= 60; i++)
        {
            Write(i, start: i, end: 1000 + i, before: i - 1);
            Read(start: 100 + i, end: 2000 - i, returns: i - 1);
        }

        AssertLinearizable();
    }

    /// <summary>
    /// A history built from a sequential order, with each call and return spread around the operation's linearization point,
    /// is linearizable. Replacing one result by a value that the register never held makes it a violation.
    /// </summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Generated_linearizable_history_passes_and_fails_with_one_wrong_result() =>
        Gen.Select(Gen.Int[0, 3].Array[1, 40], Gen.Int[1, 80].Array[80], Gen.Int[0, 1000]).TryEach((kinds, spread, position) =>
        {
            var good = FromOrder(kinds, spread, wrongAt: -1);
            Assert.Null(LinearizabilityChecker.Check(good));
            Assert.NotNull(LinearizabilityChecker.Check(FromOrder(kinds, spread, wrongAt: position % kinds.Length)));
        });

    private static List<Operation> FromOrder(int[] kinds, int[] spread, int wrongAt)
    {
        var history = new List<Operation>();
        var register = 0L;
        for (var i = 0; i < kinds.Length; i++)
        {
            var moment = (i + 1) * 1000L;
            var kind = (OperationKind)kinds[i];
            var operation = new Operation(i + 1, 1, kind, 0, i + 1, register, moment - (spread[i] * 50) - 1);
            operation.Done(moment + (spread[79 - i] * 50), i == wrongAt ? -1 : register);
            register = operation.Writes ? i + 1 : register;
            history.Add(operation);
        }

        return history;
    }

    private Operation Call(OperationKind kind, long value, long start, int key = 0, long expected = 0)
    {
        var operation = new Operation(value, 1, kind, key, value, expected, start);
        _history.Add(operation);
        return operation;
    }

    private void Write(long value, long start, long end, long before) =>
        Call(OperationKind.Write, value, start).Done(end, before);

    private void Read(long start, long end, long returns, int key = 0) =>
        Call(OperationKind.Read, 0, start, key).Done(end, returns);

    private void AssertLinearizable() => Assert.Null(LinearizabilityChecker.Check(_history));

    private void AssertNotLinearizable(string culprit) =>
        Assert.Contains(culprit, LinearizabilityChecker.Check(_history), StringComparison.Ordinal);
}
