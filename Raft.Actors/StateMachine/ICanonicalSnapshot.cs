namespace Raft.Actors.StateMachine;

/// <summary>
/// A snapshot that replicas can compare, because equal states give equal bytes. If <see cref="IStateMachine.TakeSnapshot"/>
/// returns one, every replica hashes it at the same log index, and a replica that differs from the majority is repaired
/// (docs/integrity.md). CockroachDB's consistency checker works the same way.
/// </summary>
/// <remarks>
/// The bytes must not depend on how the state was reached: a <c>Dictionary</c> enumerates differently after a restore than
/// after a replay. Sort, or add up a hash for each item. Other bytes for an equal state cause a needless repair.
/// </remarks>
public interface ICanonicalSnapshot : IStateMachineSnapshot
{
    /// <summary>
    /// Names the encoding of <see cref="CanonicalBlocks"/>; empty by default. Only replicas with the same format are compared,
    /// so change it in a release that encodes the same state differently. It is read on a background thread.
    /// </summary>
    string Format => string.Empty;

    /// <summary>
    /// Returns the bytes to hash; <see cref="IStateMachineSnapshot.Blocks"/> by default. The block boundaries do not matter.
    /// Enumerated at most once, on a background thread and at <c>raft.integrity.hash-bytes-per-second</c>, so keep the work
    /// for one block within a millisecond or two. A state that maintains its own hash returns just that.
    /// </summary>
    /// <exception cref="StateDamagedException">The stored state is damaged.</exception>
    IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => Blocks();
}
