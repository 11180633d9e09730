using MessagePack;

namespace Raft.Messages;

/// <summary>
/// Finishes an upgrade of RaftAkka: the group rises to the newest level that its servers support, and can no longer be rolled
/// back to a release without that level (docs/operations/maintenance.md, Upgrade). The response is <see cref="Applied"/> once
/// the level is committed, also if the group already had it. It is <see cref="ConfigurationRefused"/> while a member runs an
/// earlier release, and <see cref="Unavailable"/> while one does not respond. A client retries both until its timeout.
/// </summary>
public sealed record FinishUpgrade : GroupBoundRequest;

/// <summary>The group's level of the library, as one server knows it (docs/operations/maintenance.md).</summary>
/// <param name="Level">The level, which decides what the group writes. Level 1 is that of RaftAkka 0.3.0.</param>
/// <param name="SupportedLevel">The highest level that the server's release supports.</param>
/// <param name="CanRollBack">
/// Whether the release before the server's own can still run on this server's data. A rollback needs that of every member.
/// </param>
public sealed record UpgradeStatus(int Level, int SupportedLevel, bool CanRollBack)
{
    /// <summary>The features of the server's release that wait for a higher level.</summary>
    [Key(3)] public ImmutableArray<string> Waiting { get; init; } = [];

    /// <summary>On a leader, the reason why it would refuse <see cref="FinishUpgrade"/>; otherwise null.</summary>
    [Key(4)] public string? Obstacle { get; init; }
}
