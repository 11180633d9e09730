namespace Raft.Hosting.Health;

/// <summary>How far a group has come in an upgrade of the library, from the statuses of its members.</summary>
/// <param name="Level">The group's level.</param>
/// <param name="NewestLevel">The highest level that any member supports.</param>
/// <param name="CanRollBack">Whether the release before the newest member's can still run the group.</param>
/// <param name="Waiting">The features that wait for a higher level.</param>
/// <param name="Obstacle">The reason why the upgrade cannot be finished now; null if it can, or is finished.</param>
internal sealed record UpgradeProgress(
    int Level, int NewestLevel, bool CanRollBack, ImmutableArray<string> Waiting, string? Obstacle)
{
    /// <summary>A member that has stored a higher level although the group has not risen to it; otherwise null.</summary>
    public string? MemberAhead { get; init; }

    public string Summary => Level >= NewestLevel
        ? $"level {Level}; {Rollback}"
        : $"level {Level} of {NewestLevel}; {Rollback}. {NextStep}"
            + (Waiting.IsEmpty ? null : $". Waiting for the next level: {string.Join(", ", Waiting)}");

    private string Rollback => $"a rollback to the previous release of RaftAkka is {(CanRollBack ? null : "not ")}possible"
        + (MemberAhead is null ? null : $", because {MemberAhead} has stored a higher level for a request that did not complete");

    private string NextStep => Obstacle is not null ? $"The upgrade cannot be finished, because {Obstacle}"
        : MemberAhead is not null ? $"Run 'raftctl upgrade finish', or replace {MemberAhead} in order to roll back"
        : "'raftctl upgrade finish' ends that";

    /// <summary>Returns the progress of a group; null if none of its members has responded.</summary>
    public static UpgradeProgress? Of(GroupHealth group)
    {
        var statuses = group.Members.Select(static member => member.Status).OfType<RaftStatus>().ToList();

        // One member with a higher level ends the way back, whatever the others know yet.
        var upgrade = statuses.Select(static status => status.Upgrade).MaxBy(static known => (known.Level, known.SupportedLevel));
        if (upgrade is null)
        {
            return null;
        }

        var newest = statuses.Max(static status => status.Upgrade.SupportedLevel);
        if (upgrade.Level >= newest)
        {
            return new(upgrade.Level, newest, upgrade.CanRollBack, upgrade.Waiting, Obstacle: null);
        }

        var ahead = group.Members.FirstOrDefault(
            member => member.Status?.Upgrade is { CanRollBack: false } own && own.SupportedLevel == newest);
        return new(upgrade.Level, newest, CanRollBack: ahead is null, upgrade.Waiting, FindObstacle(group, newest))
        {
            MemberAhead = ahead?.Label,
        };
    }

    // The members come first, because a leader of 0.3.0 reports no obstacle.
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
}
