namespace Raft.Messages;

/// <summary>The encoding of a payload. The numeric values are part of the wire and journal formats.</summary>
internal enum PayloadFormat : byte
{
    /// <summary>Raw application bytes, which the library does not interpret.</summary>
    Bytes = 0,

    /// <summary>A string, a number or a boolean.</summary>
    Primitive = 1,

    /// <summary>No value (a null result).</summary>
    Null = 2,

    /// <summary>An object of one of the listed types, as JSON.</summary>
    Json = 3,

    /// <summary>An object of one of the listed types, written by Hyperion.</summary>
    Hyperion = 4,
}

/// <summary>A command, query or result in its serialized form, as it is stored and sent.</summary>
/// <param name="Format">The encoding of the bytes.</param>
/// <param name="Bytes">The serialized bytes, which must not be modified.</param>
internal readonly record struct EncodedPayload(PayloadFormat Format, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>The empty payload of entries such as no-ops and barriers.</summary>
    public static readonly EncodedPayload None = new(PayloadFormat.Bytes, ReadOnlyMemory<byte>.Empty);

    /// <summary>
    /// Whether the payload is a serialized object, which can be decoded only by a server that has its type.
    /// </summary>
    public bool IsObject => Format is PayloadFormat.Json or PayloadFormat.Hyperion;

    /// <summary>The payload's size, in bytes.</summary>
    public int Length => Bytes.Length;
}

/// <summary>
/// A command, query or result that was serialized when it was handed over, so that its owner may change it afterwards.
/// Unlike a bare <see cref="EncodedPayload"/> in a request, it has not been shown to be readable.
/// </summary>
internal sealed class CapturedObject(EncodedPayload payload, object? copy = null)
{
    private object? _copy = copy;

    public EncodedPayload Payload => payload;

    /// <summary>Returns the object that the verification read back, or null. Only one caller gets it.</summary>
    public object? TakeCopy() => Interlocked.Exchange(ref _copy, null);
}
