namespace Raft;

/// <summary>
/// An optional interface for a state machine that needs to know the group's configuration, like hashicorp/raft's
/// <c>ConfigurationStore</c>. Configurations are delivered in log order relative to commands, identically on every server.
/// </summary>
internal interface IConfigurationObserver
{
    /// <summary>
    /// Called when a committed configuration entry is applied. The same rules for threading and exceptions apply as for
    /// <see cref="IStateMachine.Apply"/>.
    /// </summary>
    /// <param name="index">The log index of the configuration entry.</param>
    /// <param name="configuration">The committed configuration.</param>
    void OnConfiguration(long index, Configuration configuration);
}
