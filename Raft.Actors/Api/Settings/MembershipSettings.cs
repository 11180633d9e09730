namespace Raft;

/// <summary>
/// Settings for adding servers and for replacing a voter that lost its disk (<c>raft.membership</c>; dissertation 4).
/// </summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.membership")]
internal sealed record MembershipSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public MembershipSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>The default of <see cref="AddVoter.CatchUpTimeout"/>.</summary>
    internal TimeSpan CatchUpTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether the leader automatically recovers a voter that restarts with an empty disk (<c>replace-lost-journals</c>). The
    /// default is <see langword="true"/>.
    /// </summary>
    /// <remarks>
    /// If enabled, the leader demotes the server to nonvoter, lets it catch up and promotes it again. Otherwise the leader
    /// logs an error, and an operator must take these steps. In both cases the server counts toward no quorum until it is
    /// promoted again.
    /// </remarks>
    [Setting]
    public bool ReplaceLostJournals { get; init; }

    /// <summary>
    /// How long the leader waits for a response from a server that is being added or whose address is changing. Without a
    /// response, the change is refused unless it is forced.
    /// </summary>
    internal TimeSpan ResponseTimeout { get; init; } = TimeSpan.FromSeconds(5);
}
