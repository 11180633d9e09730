using Raft.Actors.Node.Consensus.State;

namespace Raft.Actors.Node.Services.Releases;

/// <summary>
/// Holds this server's capabilities and checks them against the group's command version and level, which are in the
/// configuration (docs/internals/membership.md, Command versions). A server that does not support both keeps its log and its
/// vote, but neither applies such commands nor serves clients.
/// </summary>
internal sealed class VersionSupport(NodeState state, Capabilities capabilities)
{
    /// <summary>
    /// The entry kinds, types and state machine version that this server supports. The version is 0 until the state machine
    /// reports it.
    /// </summary>
    public Capabilities Capabilities { get; private set; } = capabilities;

    /// <summary>Whether the group's command version or level is higher than this server supports.</summary>
    public bool IsUnsupported => !Supports(state.Configuration);

    /// <summary>A description of the version mismatch, for clients and operators.</summary>
    public string UnsupportedReason => state.Configuration.Level > state.SupportedLevel
        ? $"this server {GroupLevel.DescribeLack(Capabilities.Software, state.SupportedLevel, state.Configuration.Level)}, "
            + "which is the group's; upgrade it"
        : $"the group's command version is {GroupVersion}, but this server's state machine supports version "
            + $"{Capabilities.StateMachineVersion}; run software that supports version {GroupVersion}";

    private int GroupVersion => state.Configuration.StateMachineVersion;

    /// <summary>
    /// Returns the index of the last committed entry that the state machine may apply. The version never decreases, so there
    /// is no limit if the latest version is supported.
    /// </summary>
    /// <param name="index">The index of the last committed entry.</param>
    public long ApplyLimit(long index) =>
        IsUnsupported && state.Configurations.FindFirstUnsupported(Supports) is { } first
            ? Math.Min(index, first - 1)
            : index;

    /// <summary>Returns whether this server supports a snapshot's version and level.</summary>
    public bool Supports(StoredSnapshot snapshot) => Supports(snapshot.Content.Configuration);

    /// <summary>Records the version that the state machine has reported.</summary>
    public void SetSupportedVersion(int version)
    {
        if (version != Capabilities.StateMachineVersion)
        {
            Capabilities = Capabilities.With(version);
        }
    }

    private bool Supports(Configuration configuration) =>
        configuration.StateMachineVersion <= Capabilities.StateMachineVersion && configuration.Level <= state.SupportedLevel;
}
