namespace Raft.Actors.Integrity;

/// <summary>A member's input to a consistency check.</summary>
/// <param name="Check">The member's hash or the reason why it has none, and the findings of earlier checks.</param>
/// <param name="IsVoter">
/// Whether the member is a voter and still has the journal that the configuration records for it.
/// </param>
/// <param name="IsIsolated">
/// Whether the member has taken its state out of service, because it is damaged or has diverged.
/// </param>
internal sealed record CheckedMember(ReplicaCheck Check, bool IsVoter, bool IsIsolated);

/// <summary>
/// Decides from the members' hashes which replicas are correct (docs/internals/architecture.md, Consistency checks).
/// </summary>
internal static class CheckRules
{
    /// <summary>Decides the result of a consistency check. Hashes are compared only with others of the same format.</summary>
    /// <param name="index">The log index of the check.</param>
    /// <param name="members">All members of the configuration.</param>
    /// <param name="voters">The number of voters in the configuration.</param>
    /// <param name="source">The server that the operator chose to trust; none in an automatic check.</param>
    public static ConsistencyCheck Decide(long index, IReadOnlyList<CheckedMember> members, int voters, ServerId source)
    {
        var quorum = Quorum.SizeOf(voters);

        // Trust the operator's chosen server only if all voters took part. Otherwise an absent voter with yet another state
        // could be elected, and would repair the others with that state.
        var mayUseSource = members.Count(static member => member.IsVoter && (member.Check.Hash is not null || member.IsIsolated))
            == voters;
        var results = members.ToDictionary(static member => member.Check.ServerId, static member => member.Check);
        var (hasQuorum, usedSource) = (false, false);
        var formats = members.Where(static member => member.Check.Hash is not null).GroupBy(FormatOf).ToList();
        foreach (var format in formats)
        {
            var states = format.GroupBy(static member => member.Check.Hash).ToList();
            var majority = states.Find(state => CountWitnesses(state) >= quorum && 2 * state.Count() > format.Count());
            var chosen = majority is null && states.Count > 1 && mayUseSource
                ? states.Find(state => state.Any(member => member.IsVoter && member.Check.ServerId == source))
                : null;
            var reference = states.Count == 1 ? states[0] : majority ?? chosen;
            var agreeing = reference?.Count(static member => member.IsVoter) ?? 0;
            var isConfirmed = majority is not null || chosen is not null || agreeing == voters;
            var isIncomparable = states.Count == 1
                && (formats.Count > 1 ? agreeing < quorum : format.Count() == 1 && members.Count > 1);
            (hasQuorum, usedSource) = (hasQuorum || agreeing >= quorum, usedSource || chosen is not null);
            foreach (var check in format.Select(static member => member.Check))
            {
                results[check.ServerId] =
                    reference is null ? check with { Outcome = ReplicaOutcome.Differs }
                    : check.Hash != reference.Key ? check with { Outcome = ReplicaOutcome.Outvoted, IsCopy = true }
                    : isIncomparable ? check with { Outcome = ReplicaOutcome.NotCompared }
                    : check with
                    {
                        Outcome = ReplicaOutcome.Agrees,
                        LastAgreedIndex = index,
                        IsCopy = check.IsCopy && !isConfirmed,
                    };
            }
        }

        ImmutableArray<ReplicaCheck> replicas = [.. members.Select(member => results[member.Check.ServerId])];
        var outcome = Has(ReplicaOutcome.Outvoted) ? CheckOutcome.Outvoted
            : Has(ReplicaOutcome.Differs) ? CheckOutcome.NoMajority
            : hasQuorum && Has(ReplicaOutcome.Agrees) ? CheckOutcome.Consistent
            : CheckOutcome.Inconclusive;
        return new ConsistencyCheck(index, outcome, replicas) { Source = usedSource ? source : default };

        bool Has(ReplicaOutcome replicaOutcome) => replicas.Any(replica => replica.Outcome == replicaOutcome);
    }

    private static ulong FormatOf(CheckedMember member) => member.Check.Hash!.Value.Format;

    /// <summary>
    /// Counts the voters that independently support a state: they computed it from the log, or copied it from another replica
    /// and a later consistency check confirmed it.
    /// </summary>
    private static int CountWitnesses(IEnumerable<CheckedMember> state) =>
        state.Count(static member => member.IsVoter && !member.Check.IsCopy);
}
