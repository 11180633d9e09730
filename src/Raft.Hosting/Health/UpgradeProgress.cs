namespace Raft.Hosting.Health;

/// <summary>How far a group has come in an upgrade of the library, from the statuses of its members.</summary>
/// <param name="Level">The group's level.</param>
/// <param name="NewestLevel">The highest level that any member supports.</param>
/// <param name="Waiting">The features that wait for a higher level.</param>
/// <param name="Obstacle">The reason why the upgrade cannot be finished now; null if it can, or is finished.</param>
internal sealed record UpgradeProgress(int Level, int NewestLevel, ImmutableArray<string> Waiting, string? Obstacle)
{
    private const string Rollback = "a rollback to the previous release of RaftAkka";

    /// <summary>Whether the release before the newest member's can still run the group; null if that is unknown.</summary>
    public bool? CanRollBack { get; private init; }

    /// <summary>A member that has stored a higher level although the group has not risen to it; otherwise null.</summary>
    public string? MemberAhead { get; private init; }

    /// <summary>A member that has not said which level it has stored; null if all have.</summary>
    public string? SilentMember { get; private init; }

    public bool IsFinished => Level >= NewestLevel;

    // A new cluster has no way back either, and nothing is wrong with it.
    public string Summary => (IsFinished, CanRollBack) switch
    {
        (true, false) => $"level {Level}, the newest",
        (true, _) => $"level {Level}, the newest; {DescribeRollback()}",
        _ => $"level {Level} of {NewestLevel}; {DescribeRollback()}. {NextStep}"
            + (Waiting.IsEmpty ? null : $". Waiting for a higher level: {string.Join(", ", Waiting)}"),
    };

    private bool FinishEndsRollback => CanRollBack != false && NewestLevel > GroupLevel.OfPreviousRelease;

    private string NextStep => Obstacle is not null ? $"The upgrade cannot be finished, because {Obstacle}"
        : MemberAhead is not null ? $"Run 'raftctl upgrade finish', or replace {MemberAhead} in order to roll back"
        : FinishEndsRollback ? "'raftctl upgrade finish' ends that"
        : "Run 'raftctl upgrade finish'";

    /// <summary>Returns the progress of a group; null if none of its members has responded.</summary>
    public static UpgradeProgress? Of(GroupHealth group)
    {
        // A server that is still reading its journal knows only what it supports.
        var known = group.Members.RemoveAll(static member => member.Status is null or { Role: RaftRole.Recovering });
        if (known.IsEmpty)
        {
            return null;
        }

        // One member with a higher level ends the way back, whatever the others know yet.
        var highest = known.Select(static member => member.Status!.Upgrade)
            .MaxBy(static upgrade => (upgrade.Level, upgrade.SupportedLevel))!;
        var newest = group.Members.Max(static member => member.Status?.Upgrade.SupportedLevel)!.Value;
        var isFinished = highest.Level >= newest;
        var past = known.FirstOrDefault(member => IsPastRollback(member.Status!.Upgrade, newest));
        var silent = group.Members.Except(known).FirstOrDefault();
        return new(highest.Level, newest, highest.Waiting, isFinished ? null : FindObstacle(group, newest))
        {
            CanRollBack = past is not null ? false : silent is null ? true : null,
            MemberAhead = highest.Level <= GroupLevel.OfPreviousRelease ? past?.Label : null,
            SilentMember = silent?.Label,
        };
    }

    /// <summary>Returns the advice for groups whose upgrade is unfinished; null if there are none.</summary>
    public static string? Advise(IEnumerable<GroupHealth> groups)
    {
        var unfinished = groups.Select(static group => (group.Name, Progress: Of(group)))
            .Where(static group => group.Progress is { IsFinished: false })
            .ToList();
        if (unfinished.Count == 0)
        {
            return null;
        }

        var names = string.Join(", ", unfinished.Select(static group => group.Name));
        return $"the upgrade of {names} is unfinished; once all servers run the new release of RaftAkka"
            + (unfinished.Exists(static group => group.Progress!.FinishEndsRollback)
                ? ", and you will not roll it back, run 'raftctl upgrade finish'"
                : ", run 'raftctl upgrade finish'");
    }

    // An older member's CanRollBack is about the release before its own.
    private static bool IsPastRollback(UpgradeStatus member, int newest) => member.Level > member.SupportedLevel
        || (!member.CanRollBack && member.SupportedLevel == newest && newest > GroupLevel.OfPreviousRelease);

    // The members come first, because the leader cannot name a member that does not speak its protocol.
    private static string? FindObstacle(GroupHealth group, int level)
    {
        var behind = group.Members.FirstOrDefault(member => member.Status?.Upgrade.SupportedLevel < level);
        if (behind is { Status: { } status })
        {
            return $"{behind.Label} {GroupLevel.DescribeLack(status.Software, status.Upgrade.SupportedLevel, level)}; upgrade it";
        }

        if (group.Members.FirstOrDefault(static member => member.Incompatibility is not null) is { } incompatible)
        {
            return $"{incompatible.Label} {incompatible.Incompatibility}";
        }

        return group.Leader is null ? "the group has no leader" : group.Leader.Upgrade.Obstacle;
    }

    private string DescribeRollback() => CanRollBack switch
    {
        true => $"{Rollback} is possible",
        null => $"whether {Rollback} is possible is unknown, until {SilentMember} responds",
        false when MemberAhead is null => $"{Rollback} is not possible",
        false => $"{Rollback} is not possible, because {MemberAhead} has stored a higher level for a request that did not "
            + "complete",
    };
}
