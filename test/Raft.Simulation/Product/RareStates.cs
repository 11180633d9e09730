using Raft.Actors.Node;

namespace Raft.Simulation.Product;

/// <summary>
/// The states that take several events in order. Faults wait for them, and a run reports those that it never reached, as
/// FoundationDB does with its code probes.
/// </summary>
internal static class RareStates
{
    private static readonly (string Name, Func<NodeObservation, bool> Holds)[] OfNodes =
    [
        ("configuration uncommitted", static node => IsLeader(node) && node.ConfigurationIndex > node.CommitIndex),
        ("promotion pending", static node => IsLeader(node) && HasPromotion(node)),
        ("election during a promotion", static node => node.Role == RaftRole.Candidate && HasPromotion(node)),
        ("leader without a vote", static node => IsLeader(node) && !node.Configuration.IsVoter(node.LeaderId)),
        ("copy unconfirmed", static node => node.IsCopy),
        ("unconfirmed copy leads", static node => IsLeader(node) && node.IsCopy),
        ("isolated replica leads", static node => IsLeader(node) && node.Integrity.IsIsolated),
        ("snapshot in transfer", static node => node.IsSendingSnapshot),
        ("snapshot in transfer during a dispute", static node => node.IsSendingSnapshot && IsDisputed(node)),
        ("election during a dispute", static node => node.Role == RaftRole.Candidate && IsDisputed(node)),
        ("promotion during a dispute", static node => IsLeader(node) && IsDisputed(node) && HasPromotion(node)),
        ("recovery missed", static node => node.Log.LastIndex > 0 && TermLimits.IsRecoveryBetween(node.Log.LastTerm, node.Term)),
    ];

    private static readonly string[] Events =
    [
        "check NoMajority", "check Outvoted", "check Damaged", "source chosen", "state quarantined",
        "restart after too many repairs", "backup unconfirmed", "all servers replaced", "abandoned history leads",
        "abandoned server emptied", "removed server restarted",
    ];

    public static IEnumerable<string> Names => OfNodes.Select(static state => state.Name).Concat(Events);

    /// <summary>Marks the states that a replica has entered in its last step.</summary>
    public static void Observe(Replica replica, in NodeObservation node)
    {
        var current = 0;
        for (var position = 0; position < OfNodes.Length; position++)
        {
            var bit = OfNodes[position].Holds(node) ? 1 << position : 0;
            current |= bit;
            if ((bit & ~replica.RareStates) != 0)
            {
                replica.Cluster.Coverage.Mark(OfNodes[position].Name, replica.Id);
            }
        }

        replica.RareStates = current;
    }

    private static bool IsLeader(in NodeObservation node) => node.Role == RaftRole.Leader;

    private static bool IsDisputed(in NodeObservation node) => node.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority;

    private static bool HasPromotion(in NodeObservation node) =>
        node.Configuration.Servers.Any(static server => server.AwaitsPromotion);
}
