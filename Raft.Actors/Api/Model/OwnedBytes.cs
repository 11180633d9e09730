namespace Raft.Messages;

/// <summary>Copies bytes where they change owner, because callers and state machines reuse their buffers.</summary>
internal static class OwnedBytes
{
    /// <summary>Returns a copy of a payload that consists of bytes, or null for any other payload.</summary>
    public static object? TryCopy(object? payload) => payload switch
    {
        byte[] bytes => (object)Copy(bytes),
        ReadOnlyMemory<byte> bytes => new ReadOnlyMemory<byte>(Copy(bytes.Span)),
        Memory<byte> bytes => new ReadOnlyMemory<byte>(Copy(bytes.Span)),
        _ => null,
    };

    private static byte[] Copy(ReadOnlySpan<byte> bytes)
    {
        var copy = GC.AllocateUninitializedArray<byte>(bytes.Length);
        bytes.CopyTo(copy);
        return copy;
    }
}
