using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>Adds to a counter. A group below level 4 lets a sum wrap around, so the caller takes such an addition back.</summary>
internal static class CounterAddition
{
    /// <summary>Returns <see cref="Counted"/>, or <see cref="Refused"/> if the counter has kept its value.</summary>
    /// <exception cref="RaftRequestException">The addition was not applied, or its outcome is unknown.</exception>
    public static async Task<CoordinationResult> ApplyAsync(
        ICoordinationGroup group, Add add, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var result = await group.ApplyAsync(add, timeout, cancellationToken).ConfigureAwait(false);
        if (result is not Counted counted || !add.Overflows(unchecked(counted.Value - add.Delta)))
        {
            return result;
        }

        // Additions that wrap around commute, so this is right even after those of other callers.
        var undo = add with { Delta = unchecked(-add.Delta) };
        try
        {
            result = await group.ApplyAsync(undo, timeout, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // Each kind of group has its own exception, whose outcome would describe only the second command.
            throw NotUndone(add, failure);
        }

        return result is Counted ? add.RefuseOverflow() : throw NotUndone(add, cause: null);
    }

    private static RaftRequestException NotUndone(Add add, Exception? cause) => new(
        new DeadlineExceeded(
            RaftOutcome.Unknown, Attempts: 1,
            $"adding {add.Delta} has overflowed the counter '{add.Name}', and may not have been undone; check its value"),
        cause);
}
