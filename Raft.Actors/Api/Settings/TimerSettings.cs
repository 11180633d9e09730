namespace Raft;

/// <summary>Settings for the timers of a <c>TypedStateMachine&lt;TState&gt;</c> (<c>raft.timers</c>).</summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.timers")]
internal sealed record TimerSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public TimerSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// How often a timer's command may fail before it is parked for an operator (<c>max-attempts</c>). Must be positive. The
    /// default is 20, which takes about an hour. A recurring timer is not parked; its failed run may then give way to the next.
    /// </summary>
    [Setting(positive: true)]
    public int MaxAttempts { get; init; }

    /// <summary>Whether this server fires no timers while it leads (<c>paused</c>). The default is false.</summary>
    [Setting]
    public bool Paused { get; init; }
}
