using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Machine;

/// <summary>
/// Holds this server's capabilities and checks them against the group's command version, which is in the configuration
/// (docs/architecture.md, The version of the commands). A server whose state machine does not support that version keeps its
/// log and its vote, but neither applies such commands nor serves clients.
/// </summary>
internal sealed class VersionSupport(NodeState state, Abilities abilities)
{
    /// <summary>
    /// The entry kinds, types and state machine version that this server supports. The version is 0 until the state machine
    /// reports it.
    /// </summary>
    public Abilities Abilities { get; private set; } = abilities;

    /// <summary>Whether the group's command version is higher than the state machine supports.</summary>
    public bool IsExceeded => Group > Abilities.StateMachineVersion;

    /// <summary>A description of the version mismatch, for clients and operators.</summary>
    public string ExceededInWords =>
        $"the group's command version is {Group}, but this server's state machine supports version "
        + $"{Abilities.StateMachineVersion}; run software that supports version {Group}";

    private int Group => state.Configuration.StateMachineVersion;

    /// <summary>
    /// Returns the index of the last committed entry that the state machine may apply. The version never decreases, so there
    /// is no limit if the latest version is supported.
    /// </summary>
    /// <param name="index">The index of the last committed entry.</param>
    public long LimitOf(long index) =>
        IsExceeded && state.Configurations.FirstAbove(Abilities.StateMachineVersion) is { } first
            ? Math.Min(index, first - 1)
            : index;

    /// <summary>Returns whether the state machine supports a snapshot's version.</summary>
    public bool Supports(StoredSnapshot snapshot) =>
        snapshot.Content.Configuration.StateMachineVersion <= Abilities.StateMachineVersion;

    /// <summary>Records the version that the state machine has reported.</summary>
    public void Learn(int version)
    {
        if (version != Abilities.StateMachineVersion)
        {
            Abilities = Abilities.With(version);
        }
    }
}
