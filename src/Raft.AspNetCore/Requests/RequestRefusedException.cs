namespace Raft.AspNetCore.Requests;

/// <summary>The HTTP layer rejected the request without sending it to Raft, so nothing was applied.</summary>
internal sealed class RequestRefusedException(int status, string message) : Exception(message)
{
    /// <summary>The HTTP status code of the response.</summary>
    public int Status { get; } = status;
}
