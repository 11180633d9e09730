namespace Raft.Fuzz.Running;

/// <summary>Limits the memory that one input may cause to be allocated.</summary>
internal static class Allocation
{
    /// <summary>The allowance for any input: an exception with its stack trace, and a few other objects.</summary>
    private const long Base = 256 * 1024;

    /// <summary>
    /// The allowance per input byte. One byte can encode an object, and this covers that object and its share of the
    /// containing list.
    /// </summary>
    private const long PerByte = 256;

    /// <summary>Runs a deserializer, and checks its allocations against the length of the input.</summary>
    /// <exception cref="FuzzFindingException">The deserializer allocated more than the input's length justifies.</exception>
    public static void Bounded(int length, string what, Action read)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        read();
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        if (allocated > Base + (PerByte * length))
        {
            throw new FuzzFindingException($"an input of {length} bytes ({what}) allocated {allocated} bytes");
        }
    }
}
