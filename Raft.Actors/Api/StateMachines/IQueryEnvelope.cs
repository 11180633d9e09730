namespace Raft;

/// <summary>A state machine whose queries wrap the application's, so that these can be queued by their type.</summary>
internal interface IQueryEnvelope
{
    /// <summary>Returns the application's query without decoding it; null if there is none.</summary>
    EncodedPayload? Unwrap(object? query);
}
