namespace Raft;

/// <summary>A restore of the library that replaces parts of the current state, and so depends on which parts exist.</summary>
internal interface IPartialRestore : IStateMachineRestore
{
    /// <summary>Whether commands have created or removed such parts since it read them, so that it must begin again.</summary>
    bool IsOutdated { get; }
}
