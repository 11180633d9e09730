using Raft.Actors.Node;
using Raft.Actors.Serialization;
using Raft.TestKit.World;

namespace Raft.Simulation.Corruption;

/// <summary>
/// The safety invariants for taking a replica with a corrupt state out of service (isolating it) and repairing it. Unlike the
/// library, this checker knows which states are correct.
/// </summary>
internal sealed class CorruptionRules(SimulatedWorld world)
{
    // The time that a replica may keep serving after it was found to be corrupt. Stopping takes only a few messages, but a
    // paused process handles none of them.
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(5);

    private readonly SortedList<long, (long Write, Chain Chain)> _writes = new() { [0] = (0, Chain.Empty) };
    private readonly HashSet<(string Server, long Index)> _corruptHashes = [];
    private long _inspectedTo;

    // If all replicas agree on a corrupt state in a consistency check, their copies of it count as verified. They then
    // outvote the server where the corruption began, if a restart makes that server's state correct again.
    private bool _allAgreedOnCorruptState;

    public List<string> Violations { get; } = [];

    public SortedDictionary<string, int> Counts { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a corrupt state was sent to another server before a consistency check detected it.</summary>
    public bool HasSpread { get; private set; }

    /// <summary>
    /// Whether an operator has chosen a corrupt state as the source for repairing the other replicas, by mistake or because
    /// no correct one was left.
    /// </summary>
    public bool HasCorruptSource { get; private set; }

    /// <summary>The correct state after all writes.</summary>
    public Chain Latest => _writes.Values[^1].Chain;

    public void ReportViolation(string rule) =>
        Violations.Add(FormattableString.Invariant($"at {world.Elapsed.TotalSeconds:F3} s: {rule}"));

    public void Count(string eventName) => Counts[eventName] = Counts.GetValueOrDefault(eventName) + 1;

    public void OnApplied(long index, long write)
    {
        if (index > Latest.Index)
        {
            _writes.Add(index, (write, Latest.Add(index, write)));
        }
        else
        {
            RequireWrite(index, write);
        }
    }

    public void RequireWrite(long index, long write)
    {
        if (!_writes.TryGetValue(index, out var recorded) || recorded.Write != write)
        {
            ReportViolation(
                $"write {write} was applied or acknowledged at index {index}, but the log has a different entry there");
        }
    }

    public void OnHashed(Replica replica, Chain state)
    {
        if (state.CorruptedOn is not null)
        {
            _corruptHashes.Add((replica.Name, state.Index));
        }
    }

    public void OnRestored(Replica replica, Chain state) =>
        HasSpread |= state.CorruptedOn is { } origin && origin != replica.Name;

    public void OnServed(Replica replica, string what)
    {
        if (world.Elapsed - replica.IsolatedSince > StopTime)
        {
            ReportViolation(
                $"{replica.Name} has been isolated since {replica.IsolatedSince?.TotalSeconds:F3} s, and served {what}");
        }
    }

    /// <summary>
    /// Inspects a node after each message that it handles, and validates any newly committed consistency check results.
    /// </summary>
    public void OnStep(Replica replica, in NodeObservation node)
    {
        replica.IsolatedSince = node.Integrity.IsIsolated ? replica.IsolatedSince ?? world.Elapsed : null;
        for (var index = Math.Max(_inspectedTo, node.Log.BaseIndex) + 1; index <= node.CommitIndex; index++)
        {
            _inspectedTo = index;
            var entry = node.Log[index];
            if (IntegrityFormat.IsCheckEntry(entry) && IntegrityFormat.Decode(entry) is ConsistencyCheck check)
            {
                Count($"check: {check.Outcome}{(check.Source.IsNone ? string.Empty : " by a source")}");
                Inspect(check, node.Configuration.QuorumSize);
            }
        }
    }

    private void Inspect(ConsistencyCheck check, int quorum)
    {
        var lastWrite = _writes.Keys.Last(index => index < check.Index);
        var states = check.Replicas
            .Where(static replicaCheck => replicaCheck.Hash is not null)
            .GroupBy(static replicaCheck => replicaCheck.Hash)
            .ToList();
        if (states.Count > 1 && !check.Replicas.Any(IsCorrupt))
        {
            ReportViolation($"false alarm: all states were correct, but {check.Summary}");
        }

        if (states.Count > 1 && check.Outcome is not (CheckOutcome.Outvoted or CheckOutcome.NoMajority))
        {
            ReportViolation($"the hashes differed, but {check.Summary}");
        }

        HasCorruptSource |= check.Replicas.Any(replicaCheck => replicaCheck.ServerId == check.Source && IsCorrupt(replicaCheck));
        foreach (var outvoted in check.Replicas.Where(static replicaCheck => replicaCheck.Outcome == ReplicaOutcome.Outvoted))
        {
            if (check.Source.IsNone
                && check.Replicas.Count(static replicaCheck => replicaCheck.Outcome == ReplicaOutcome.Agrees) < quorum)
            {
                ReportViolation($"{outvoted.ServerId} was repaired from a minority: {check.Summary}");
            }
            else if (!IsCorrupt(outvoted) && !HasCorruptSource && !_allAgreedOnCorruptState)
            {
                ReportViolation($"the correct state of {outvoted.ServerId} was outvoted: {check.Summary}");
            }
        }

        _allAgreedOnCorruptState |=
            check.Replicas.All(replicaCheck => replicaCheck.Outcome == ReplicaOutcome.Agrees && IsCorrupt(replicaCheck));

        bool IsCorrupt(ReplicaCheck replica) => _corruptHashes.Contains((replica.ServerId.Value, lastWrite));
    }
}
