using Raft.Simulation.Registers;

using Raft.TestKit.World;

namespace Raft.Simulation.Linearizability;

/// <summary>
/// Checks whether a register history is linearizable: whether each operation has a linearization point between its call and
/// its return that explains all results. It uses Wing and Gong's search with Lowe's memoization and just-in-time
/// linearization. Each key is checked separately, because linearizability is a local property.
/// </summary>
/// <remarks>
/// An operation with an unknown outcome may take effect at any time after its call, or never. It is omitted if no result
/// shows the value that it writes: every command returns the previous value, so no completed operation can have followed it
/// directly. An operation that definitely failed must not be visible either, so it is omitted too.
/// </remarks>
internal static class LinearizabilityChecker
{
    /// <summary>Returns a description of the violation, or null if the history is linearizable.</summary>
    public static string? Check(IEnumerable<Operation> history)
    {
        foreach (var key in history.GroupBy(static operation => operation.Key).OrderBy(static group => group.Key))
        {
            if (CheckKey([.. key]) is { } violation)
            {
                return $"the history of key {key.Key} is not linearizable: {violation}";
            }
        }

        return null;
    }

    private static string? CheckKey(Operation[] all)
    {
        var seen = all.Where(static operation => operation.Outcome == OperationOutcome.Done)
            .Select(static operation => operation.Result).ToHashSet();
        var operations = all
            .Where(operation => operation.Outcome == OperationOutcome.Done
                || (operation.Outcome == OperationOutcome.Unknown && operation.Writes && seen.Contains(operation.Value)))
            .OrderBy(static operation => operation.Start)
            .ToArray();
        return new Search(operations).Run();
    }

    private sealed class Search
    {
        private readonly Operation[] _operations;
        private readonly Entry _head = new(-1, false);
        private readonly Entry[] _calls;
        private readonly ulong[] _linearized;
        private readonly HashSet<SearchState> _visited = [];
        private readonly Stack<(Entry Call, long Register)> _choices = new();

        // The register values that a completed operation is known to have overwritten. No value is written twice.
        private readonly HashSet<long> _overwritten;
        private int _remainingReturns;

        public Search(Operation[] operations)
        {
            _operations = operations;
            _overwritten = operations
                .Where(
                    static operation =>
                        operation.Outcome == OperationOutcome.Done
                            && operation.Kind != OperationKind.Restore
                            && operation.TryApply(operation.Result, out var after)
                            && after != operation.Result)
                .Select(static operation => operation.Result)
                .ToHashSet();
            _calls = new Entry[operations.Length];
            _linearized = new ulong[(operations.Length / 64) + 1];
            var entries = new List<(long Time, Entry Entry)>();
            for (var i = 0; i < operations.Length; i++)
            {
                _calls[i] = new Entry(i, false);
                entries.Add((operations[i].Start, _calls[i]));
                if (operations[i].Outcome == OperationOutcome.Done)
                {
                    _remainingReturns++;
                    _calls[i].Return = new Entry(i, true);
                    entries.Add((operations[i].End, _calls[i].Return!));
                }
            }

            var last = _head;
            foreach (var (_, entry) in entries.OrderBy(static entry => entry.Time))
            {
                last.Next = entry;
                entry.Previous = last;
                last = entry;
            }
        }

        public string? Run()
        {
            var register = 0L;
            var (deepest, atDeepest, blockedAtDeepest) = (-1, 0L, -1);
            var entry = LinearizeReadOnlyOperations(register);
            while (_remainingReturns > 0)
            {
                if (entry is { IsReturn: false }
                    && ShouldTryLinearizing(_operations[entry.Operation], register)
                    && _operations[entry.Operation].TryApply(register, out var after)
                    && TryLinearize(entry.Operation, after))
                {
                    _choices.Push((entry, register));
                    register = after;
                    Lift(entry);
                    entry = LinearizeReadOnlyOperations(register);
                    continue;
                }

                if (entry is { IsReturn: false })
                {
                    entry = entry.Next;
                    continue;
                }

                // An operation returned before it could be linearized, so an earlier choice was wrong.
                if (_choices.Count > deepest)
                {
                    (deepest, atDeepest, blockedAtDeepest) = (_choices.Count, register, entry?.Operation ?? -1);
                }

                if (_choices.Count == 0)
                {
                    return $"with the register at {atDeepest} there is no linearization point for "
                        + $"{(blockedAtDeepest < 0 ? "what is left" : _operations[blockedAtDeepest])}";
                }

                entry = Backtrack(ref register);
            }

            return null;
        }

        /// <summary>
        /// Immediately linearizes every completed operation that matches the register and does not change it. Deferring such
        /// an operation never helps, and a write linearized ahead of it might be refuted only much later, at the skipped
        /// operation's return.
        /// </summary>
        /// <returns>The entry at which to continue the search.</returns>
        private Entry? LinearizeReadOnlyOperations(long register)
        {
            var entry = _head.Next;
            while (entry is { IsReturn: false })
            {
                var operation = _operations[entry.Operation];
                if (operation.Outcome == OperationOutcome.Done
                    && operation.Kind != OperationKind.Restore
                    && operation.TryApply(register, out var after)
                    && after == register)
                {
                    _linearized[entry.Operation / 64] |= 1UL << (entry.Operation % 64);
                    _choices.Push((entry, register));
                    Lift(entry);
                    entry = entry.Previous!;
                }

                entry = entry.Next;
            }

            return _head.Next;
        }

        /// <summary>
        /// Backtracks over the last choice, and returns the entry at which to look for an alternative. Operations that did
        /// not change the register are not choices, because linearizing them as early as possible is always optimal.
        /// </summary>
        private Entry? Backtrack(ref long register)
        {
            while (_choices.TryPop(out var undone))
            {
                var changedNothing = undone.Register == register;
                register = undone.Register;
                Restore(undone.Call);
                if (!changedNothing)
                {
                    return undone.Call.Next;
                }
            }

            return null;
        }

        /// <summary>
        /// Prunes operations with an unknown outcome, each of which would otherwise double the search space. Such an
        /// operation may never have happened, so it is linearized only directly before an operation that depends on it, and
        /// never when a completed operation is known to have overwritten the register's current value.
        /// </summary>
        private bool ShouldTryLinearizing(Operation operation, long register)
        {
            if (operation.Outcome == OperationOutcome.Done)
            {
                return true;
            }

            if (_overwritten.Contains(register))
            {
                return false;
            }

            var followsUnknown = _choices.TryPeek(out var last)
                && _operations[last.Call.Operation].Outcome == OperationOutcome.Unknown;
            return operation.Kind == OperationKind.CompareAndSet ? operation.Expected == register : !followsUnknown;
        }

        private bool TryLinearize(int operation, long after)
        {
            _linearized[operation / 64] |= 1UL << (operation % 64);
            if (_visited.Add(new SearchState((ulong[])_linearized.Clone(), after)))
            {
                return true;
            }

            _linearized[operation / 64] &= ~(1UL << (operation % 64));
            return false;
        }

        private void Lift(Entry call)
        {
            Unlink(call);
            if (call.Return is { } done)
            {
                Unlink(done);
                _remainingReturns--;
            }
        }

        private void Restore(Entry call)
        {
            if (call.Return is { } done)
            {
                Link(done);
                _remainingReturns++;
            }

            Link(call);
            _linearized[call.Operation / 64] &= ~(1UL << (call.Operation % 64));
        }

        private static void Unlink(Entry entry)
        {
            entry.Previous!.Next = entry.Next;
            if (entry.Next is { } next)
            {
                next.Previous = entry.Previous;
            }
        }

        private static void Link(Entry entry)
        {
            entry.Previous!.Next = entry;
            if (entry.Next is { } next)
            {
                next.Previous = entry;
            }
        }
    }

    private sealed class Entry(int operation, bool isReturn)
    {
        public int Operation => operation;

        public bool IsReturn => isReturn;

        public Entry? Previous { get; set; }

        public Entry? Next { get; set; }

        /// <summary>The call's return entry, or null if it never returned.</summary>
        public Entry? Return { get; set; }
    }

    /// <summary>A search state: the set of linearized operations and the resulting register value.</summary>
    private readonly struct SearchState(ulong[] linearized, long register) : IEquatable<SearchState>
    {
        private readonly ulong[] _linearized = linearized;
        private readonly long _register = register;

        public bool Equals(SearchState other) =>
            _register == other._register && _linearized.AsSpan().SequenceEqual(other._linearized);

        public override bool Equals(object? obj) => obj is SearchState other && Equals(other);

        public override int GetHashCode()
        {
            var hash = (ulong)_register;
            foreach (var word in _linearized)
            {
                hash = Digest.Mix(hash, word);
            }

            return (int)hash;
        }
    }
}
