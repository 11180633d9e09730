namespace Raft.Messages;

/// <summary>The object that was decoded to validate a remote command, kept so that the leader need not decode it again.</summary>
internal sealed class DecodedCommand(EncodedPayload source, object? value)
{
    /// <summary>The in-flight limits count only serialized bytes, so larger commands are not kept in decoded form.</summary>
    public const int MaxBytes = 2048;

    private object? _value = value;

    /// <summary>
    /// Returns the object if it was decoded from this payload, and only once: a state machine may modify it, and a request may
    /// be proposed twice. Otherwise returns null.
    /// </summary>
    public object? Take(EncodedPayload payload) => payload == source ? Interlocked.Exchange(ref _value, null) : null;
}
