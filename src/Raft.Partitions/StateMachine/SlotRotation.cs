namespace Raft.Partitions.StateMachine;

/// <summary>
/// Visits a partition's slots from a different one each time. The leader takes only so many timers at once, and
/// would otherwise never reach the last slots while the first are busy.
/// </summary>
/// <param name="current">Returns the partition's slots by number.</param>
/// <param name="serves">Returns whether the partition applies a slot's commands.</param>
internal sealed class SlotRotation(Func<Slot?[]> current, Func<int, bool> serves)
{
    // Any odd step reaches all 1,024 slots.
    private const int Step = 397;

    private int _first;

    public bool Serves(int number) => serves(number);

    /// <summary>Returns the slots that have a state machine, including frozen ones.</summary>
    public IEnumerable<(int Number, Slot Slot)> Filled()
    {
        var slots = current();
        var first = _first = (_first + Step) % slots.Length;
        for (var offset = 0; offset < slots.Length; offset++)
        {
            var number = (first + offset) % slots.Length;
            if (slots[number] is { Machine: not null } slot)
            {
                yield return (number, slot);
            }
        }
    }
}
