using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Applying;

/// <summary>
/// Holds this server's capabilities and checks them against the group's command version, which is in the configuration
/// (docs/internals/architecture.md, Command versions). A server whose state machine does not support that version keeps its
/// log and its vote, but neither applies such commands nor serves clients.
/// </summary>
internal sealed class VersionSupport(NodeState state, Capabilities capabilities)
{
    /// <summary>
    /// The entry kinds, types and state machine version that this server supports. The version is 0 until the state machine
    /// reports it.
    /// </summary>
    public Capabilities Capabilities { get; private set; } = capabilities;

    /// <summary>Whether the group's command version is higher than the state machine supports.</summary>
    public bool IsUnsupported => GroupVersion > Capabilities.StateMachineVersion;

    /// <summary>A description of the version mismatch, for clients and operators.</summary>
    public string UnsupportedReason =>
        $"the group's command version is {GroupVersion}, but this server's state machine supports version "
        + $"{Capabilities.StateMachineVersion}; run software that supports version {GroupVersion}";

    private int GroupVersion => state.Configuration.StateMachineVersion;

    /// <summary>
    /// Returns the index of the last committed entry that the state machine may apply. The version never decreases, so there
    /// is no limit if the latest version is supported.
    /// </summary>
    /// <param name="index">The index of the last committed entry.</param>
    public long ApplyLimit(long index) =>
        IsUnsupported && state.Configurations.FirstAbove(Capabilities.StateMachineVersion) is { } first
            ? Math.Min(index, first - 1)
            : index;

    /// <summary>Returns whether the state machine supports a snapshot's version.</summary>
    public bool Supports(StoredSnapshot snapshot) =>
        snapshot.Content.Configuration.StateMachineVersion <= Capabilities.StateMachineVersion;

    /// <summary>Records the version that the state machine has reported.</summary>
    public void SetSupportedVersion(int version)
    {
        if (version != Capabilities.StateMachineVersion)
        {
            Capabilities = Capabilities.With(version);
        }
    }
}
