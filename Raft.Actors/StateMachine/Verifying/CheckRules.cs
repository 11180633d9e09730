using System.Text;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>A member's input to a consistency check.</summary>
/// <param name="Check">The member's hash or the reason why it has none, and the findings of earlier checks.</param>
/// <param name="IsVoter">
/// Whether the member is a voter and still has the journal that the configuration records for it.
/// </param>
/// <param name="IsIsolated">
/// Whether the member has taken its state out of service, because it is damaged or has diverged.
/// </param>
internal sealed record CheckedMember(ReplicaCheck Check, bool IsVoter, bool IsIsolated)
{
    /// <summary>Whether the member has found damage in its stored state.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>Whether the member can catch up only by installing another replica's state.</summary>
    public bool IsBehindLog { get; init; }

    /// <summary>The build of the member's state machine.</summary>
    public string Build { get; init; } = string.Empty;
}

/// <summary>
/// Decides from the members' hashes which replicas are correct (docs/internals/integrity.md, Consistency checks).
/// </summary>
internal static class CheckRules
{
    /// <summary>Decides the result of a consistency check. Hashes are compared only with others of the same format.</summary>
    /// <param name="index">The log index of the check.</param>
    /// <param name="members">All members of the configuration.</param>
    /// <param name="voters">The number of voters in the configuration.</param>
    /// <param name="source">The server that the operator chose to trust; none in an automatic check.</param>
    /// <param name="dispute">The previous check if it found no majority. Only a majority or a source resolves it.</param>
    /// <param name="confirmedBuild">The previous check's <see cref="ConsistencyCheck.ConfirmedBuild"/>.</param>
    public static ConsistencyCheck Decide(
        long index,
        IReadOnlyList<CheckedMember> members,
        int voters,
        ServerId source,
        ConsistencyCheck? dispute = null,
        ulong confirmedBuild = 0)
    {
        var states = StatesOf(members);
        var build = CommonBuild(members) ?? confirmedBuild;

        // Suppose that n1 is upgraded first, and stores something that the old build on n2 and n3 drops. They would outvote the
        // only complete state, even after their own upgrade. A majority therefore repairs nothing until all have agreed again.
        var isAfterDeploy = build == ConsistencyCheck.NoBuild || (confirmedBuild != 0 && confirmedBuild != build);
        var needsOperator = isAfterDeploy && HasDissenter(members, dispute);

        // 1. A majority confirms a state. 2. Otherwise the operator's choice settles a disagreement. 3. Otherwise it stays open.
        var majority = needsOperator ? null : FindConfirmed(members, voters, isDisputed: dispute is not null);
        var hasDisagreement = states.Count > 1 || dispute is not null;
        var chosen = majority is null && hasDisagreement ? FindChosen(members, voters, source) : null;
        var confirmed = majority ?? chosen;
        var unresolved = confirmed is null ? dispute : null;

        var tally = new Tally(index, states, members.Count, Quorum.SizeOf(voters), confirmed, chosen, unresolved);
        ImmutableArray<ReplicaCheck> replicas = [.. members.Select(tally.Judge)];
        var areAllSettled = chosen is not null || states.Exists(state => state.Key == majority && CountVoters(state) == voters);
        return new ConsistencyCheck(index, tally.Summarize(replicas), replicas)
        {
            Source = chosen is null ? default : source,
            ConfirmedBuild = isAfterDeploy && !areAllSettled ? ConsistencyCheck.NoBuild : build,
        };
    }

    /// <summary>
    /// Returns the state that a majority confirms, or null. This one rule decides repairs and backups.
    /// </summary>
    /// <param name="members">The members that have reported.</param>
    /// <param name="voters">The number of voters in the configuration.</param>
    /// <param name="isDisputed">
    /// Whether an earlier check found no majority. Agreement among copies then proves only that the other side is gone.
    /// </param>
    public static StateHash? FindConfirmed(IReadOnlyList<CheckedMember> members, int voters, bool isDisputed)
    {
        foreach (var state in StatesOf(members))
        {
            var compared = members.Count(member => member.Check.Hash?.Format == state.Key.Format);
            var hasMajority = CountWitnesses(state) >= Quorum.SizeOf(voters) && 2 * state.Count() > compared;
            var isUnanimous = CountVoters(state) == voters && state.Count() == compared;
            if (hasMajority || (isUnanimous && !isDisputed))
            {
                return state.Key;
            }
        }

        return null;
    }

    // Trust the operator's chosen server only if all voters took part. Otherwise an absent voter with yet another state could be
    // elected, and would repair the others with that state.
    private static StateHash? FindChosen(IReadOnlyList<CheckedMember> members, int voters, ServerId source)
    {
        var present = members.Where(static member => member.Check.Hash is not null || member.IsIsolated || member.IsBehindLog);
        return CountVoters(present) == voters
            ? members.FirstOrDefault(member => member.IsVoter && member.Check.ServerId == source)?.Check.Hash
            : null;
    }

    /// <summary>Returns the hash of the build that all compared members run, or null if none was compared.</summary>
    private static ulong? CommonBuild(IEnumerable<CheckedMember> members)
    {
        var builds = members.Where(static member => member.Check.Hash is not null).Select(static member => member.Build);
        return builds.Distinct().ToList() switch
        {
            [] => null,
            [var only] => Capabilities.Hash(Encoding.UTF8.GetBytes(only)),
            _ => ConsistencyCheck.NoBuild,
        };
    }

    /// <summary>Returns whether comparable states differ, or a party to the dispute cannot be compared now.</summary>
    private static bool HasDissenter(IReadOnlyList<CheckedMember> members, ConsistencyCheck? dispute)
    {
        var states = StatesOf(members);
        if (dispute is null)
        {
            return states.CountBy(static state => state.Key.Format).Any(static format => format.Value > 1);
        }

        return states.Count > 1 || members.Any(member => member.Check.Hash is null
            && dispute.Find(member.Check.ServerId, member.Check.Journal) is { Outcome: ReplicaOutcome.Differs });
    }

    private static List<IGrouping<StateHash, CheckedMember>> StatesOf(IEnumerable<CheckedMember> members) =>
        [.. members.Where(static member => member.Check.Hash is not null).GroupBy(static member => member.Check.Hash!.Value)];

    private static int CountVoters(IEnumerable<CheckedMember> members) => members.Count(static member => member.IsVoter);

    /// <summary>
    /// Counts the voters that independently support a state: they computed it from the log, or copied it from another replica
    /// and a later consistency check confirmed it.
    /// </summary>
    private static int CountWitnesses(IEnumerable<CheckedMember> state) =>
        state.Count(static member => member.IsVoter && !member.Check.IsCopy);

    /// <summary>The decision of a check, from which each replica's outcome follows.</summary>
    /// <param name="Index">The log index of the check.</param>
    /// <param name="States">The members that have a hash, grouped by it.</param>
    /// <param name="Members">The number of members.</param>
    /// <param name="QuorumSize">The number of voters in a majority.</param>
    /// <param name="Confirmed">The correct state; null if none is known.</param>
    /// <param name="Chosen">The correct state if the operator chose it; otherwise null.</param>
    /// <param name="Unresolved">The earlier dispute, if it stays open.</param>
    private sealed record Tally(
        long Index, List<IGrouping<StateHash, CheckedMember>> States, int Members, int QuorumSize, StateHash? Confirmed,
        StateHash? Chosen, ConsistencyCheck? Unresolved)
    {
        public ReplicaCheck Judge(CheckedMember member) =>
            member.Check.Hash is { } hash ? JudgeHash(member.Check, hash) : JudgeAbsent(member);

        public CheckOutcome Summarize(ImmutableArray<ReplicaCheck> replicas)
        {
            var outcomes = replicas.Select(static replica => replica.Outcome).ToHashSet();
            if (outcomes.Contains(ReplicaOutcome.Outvoted))
            {
                return CheckOutcome.Outvoted;
            }

            if (outcomes.Contains(ReplicaOutcome.Differs) || Unresolved is not null)
            {
                return CheckOutcome.NoMajority;
            }

            if (outcomes.Contains(ReplicaOutcome.Damaged))
            {
                return CheckOutcome.Damaged;
            }

            var hasQuorum = outcomes.Contains(ReplicaOutcome.Agrees) && States.Exists(state => CountVoters(state) >= QuorumSize);
            return hasQuorum ? CheckOutcome.Consistent : CheckOutcome.Inconclusive;
        }

        private ReplicaCheck JudgeHash(ReplicaCheck check, StateHash hash)
        {
            var isConfirmed = hash == Confirmed;

            // This is the only outcome that overwrites a replica's data.
            if (!isConfirmed && hash.Format == Confirmed?.Format)
            {
                return check with { Outcome = ReplicaOutcome.Outvoted, IsCopy = true };
            }

            var hasRival = States.Count(state => state.Key.Format == hash.Format) > 1;
            if (!isConfirmed && (hasRival || Unresolved is not null))
            {
                return check with { Outcome = ReplicaOutcome.Differs };
            }

            if (hash != Chosen && IsIncomparable(States.Single(state => state.Key == hash)))
            {
                return check with { Outcome = ReplicaOutcome.NotCompared };
            }

            return check with { Outcome = ReplicaOutcome.Agrees, LastAgreedIndex = Index, IsCopy = check.IsCopy && !isConfirmed };
        }

        private ReplicaCheck JudgeAbsent(CheckedMember member)
        {
            // A replica does not lose its side of a dispute by being down.
            var check = member.Check;
            if (Unresolved?.Find(check.ServerId, check.Journal) is { Outcome: ReplicaOutcome.Differs })
            {
                return check with { Outcome = ReplicaOutcome.Differs };
            }

            return member.IsDamaged ? check with { Outcome = ReplicaOutcome.Damaged } : check;
        }

        private bool IsIncomparable(IGrouping<StateHash, CheckedMember> state) =>
            States.Count > 1 ? CountVoters(state) < QuorumSize : state.Count() == 1 && Members > 1;
    }
}
