namespace Raft.Messages;

/// <summary>
/// The payload from which a response's result was decoded. The response is sent with these bytes, so that neither a server nor a
/// forwarding node serializes the application's object again.
/// </summary>
internal sealed class EncodedResult(EncodedPayload payload, object? result)
{
    /// <summary>Returns the payload, or null if the response has been given another result since.</summary>
    public EncodedPayload? PayloadOf(object? current) => ReferenceEquals(current, result) ? payload : null;
}
