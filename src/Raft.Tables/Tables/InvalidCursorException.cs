namespace Raft;

/// <summary>
/// The exception that is thrown when a page's cursor is malformed, belongs to another range, or is from before a release that has
/// reordered the index. The caller should start again from the first page. <c>UseRaftProblemDetails</c> responds with 400.
/// </summary>
public sealed class InvalidCursorException : ArgumentException
{
    /// <summary>Initializes a new instance with an error message.</summary>
    /// <param name="message">The message, which an HTTP caller sees.</param>
    public InvalidCursorException(string message)
        : base(message)
    {
    }
}
