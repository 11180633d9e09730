namespace Raft.Fuzz.Running;

/// <summary>Limits the memory that one input may cause to be allocated.</summary>
internal static class AllocationLimit
{
    /// <summary>
    /// The bytes that any input may allocate regardless of its length: enough for an exception with its stack trace, and a
    /// few other objects.
    /// </summary>
    private const long BaseBytes = 256 * 1024;

    /// <summary>
    /// The additional bytes that may be allocated per input byte. One input byte can encode an object, so this covers that
    /// object and its share of the containing list.
    /// </summary>
    private const long PerByte = 256;

    /// <summary>Runs a deserializer, and checks its allocations against the length of the input.</summary>
    /// <exception cref="FuzzFindingException">The deserializer allocated more than the input's length justifies.</exception>
    public static void Enforce(int length, string description, Action read)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        read();
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        if (allocated > BaseBytes + (PerByte * length))
        {
            throw new FuzzFindingException($"an input of {length} bytes ({description}) allocated {allocated} bytes");
        }
    }
}
