using Raft.Locks.Messages;

namespace Raft.Locks.StateMachine;

/// <summary>
/// The sizes that count towards <see cref="CoordinationLimits.Bytes"/>. They decide which commands a replica refuses, so changing
/// one needs a new state machine version.
/// </summary>
internal static class CoordinationQuota
{
    // An estimate of the tree nodes, records and string headers of one resource, counter or claim in a 64-bit process.
    private const int Overhead = 200;

    /// <summary>Returns the size of a counter, or of a resource without its claims.</summary>
    public static long SizeOfEntry(string name) => Overhead + SizeOf(name);

    /// <summary>Returns the size of a claim. It is the same while it waits and once it holds, so a grant needs no room.</summary>
    public static long SizeOf(LockClaim claim) => Overhead + SizeOf(claim.Owner);

    public static long SizeOf(string name, Resource? resource) => resource is null or { IsFree: true }
        ? 0
        : SizeOfEntry(name) + resource.Waiters.Sum(SizeOf)
            + resource.Holders.Sum(static holder => SizeOf(holder.Claim) + SizeOf(holder.Value));

    public static long SizeOf(CoordinationState state) =>
        state.Resources.Sum(static pair => SizeOf(pair.Key, pair.Value)) + state.Counters.Keys.Sum(SizeOfEntry);

    private static long SizeOf(string? text) => (text?.Length ?? 0L) * sizeof(char);
}
