namespace Raft;

/// <summary>
/// A snapshot with a canonical encoding, in which equal states produce equal bytes, so that replicas can be compared.
/// </summary>
/// <remarks>
/// If <see cref="IStateMachine.TakeSnapshot"/> returns this interface, every replica hashes its snapshot at the same log
/// index, and a replica that differs from the majority is repaired (docs/operations/state-faults.md). CockroachDB's
/// consistency checker works the same way.
/// <para>The bytes must not depend on how the state was reached. For example, a <c>Dictionary</c> enumerates differently
/// after a restore than after a replay. Sort the items, or sum a hash of each item. Different bytes for equal states cause an
/// unnecessary repair.</para>
/// <para>Hashing can overlap with the next snapshot or with a restore. So two snapshots must not share a buffer, and a restore
/// must not change the data that an earlier snapshot still reads.</para>
/// </remarks>
public interface ICanonicalSnapshot : IStateMachineSnapshot
{
    /// <summary>The name of the encoding of <see cref="CanonicalBlocks"/>. The default is an empty string.</summary>
    /// <remarks>
    /// Only replicas with the same format are compared, so change it in any release that encodes the same state differently.
    /// A server that changes to such a release must have stopped gracefully (docs/guide/low-level-state-machines.md).
    /// The property is read on a background thread.
    /// </remarks>
    string Format => string.Empty;

    /// <summary>
    /// Returns the bytes to hash. The default implementation returns <see cref="IStateMachineSnapshot.Blocks"/>.
    /// </summary>
    /// <returns>
    /// The canonical encoding. Block boundaries do not affect the hash. A state that maintains its own hash can return just
    /// that hash.
    /// </returns>
    /// <exception cref="StateDamagedException">The stored state is damaged.</exception>
    /// <remarks>
    /// The sequence is enumerated at most once, on a background thread, throttled to
    /// 256 MiB per second. Keep the work per block within a millisecond or two.
    /// </remarks>
    IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => Blocks();
}
