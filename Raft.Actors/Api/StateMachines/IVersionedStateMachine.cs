namespace Raft;

/// <summary>
/// An optional interface that lets a state machine add or change commands in a rolling upgrade, like etcd's cluster version
/// and CockroachDB's version gates.
/// </summary>
/// <remarks>
/// Each server announces the version that its state machine supports. Once every member supports the next version, the leader
/// raises the group's version through a log entry. <see cref="Command.Version"/> gives the version that applies to a command.
/// <para>Increment <see cref="SupportedVersion"/> in each release that changes the meaning of a command. Keep the old
/// behavior, and select it by <see cref="Command.Version"/>. Old entries then keep their meaning, and the upgrade can be
/// rolled back until the last server is upgraded.</para>
/// <para>Any server that supports the group's version may read a snapshot. Write the format of the highest
/// <see cref="Command.Version"/> that was applied, or of the snapshot that was restored.</para>
/// <para>To send a command that is new in a version, set <see cref="Apply.MinimumVersion"/>. The leader refuses the
/// command while the group's version is lower.</para>
/// </remarks>
public interface IVersionedStateMachine
{
    /// <summary>
    /// The highest version that this state machine supports, or 0 if it is unversioned. It must also support all lower
    /// versions.
    /// </summary>
    /// <remarks>
    /// Read once, after the state machine is created. A server that does not support the group's version applies no commands
    /// and serves no clients.
    /// </remarks>
    int SupportedVersion { get; }
}
