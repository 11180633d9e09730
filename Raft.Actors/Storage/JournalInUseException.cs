namespace Raft;

/// <summary>
/// The exception that is thrown when another process or actor system is already running the same server on the same storage.
/// The message identifies the holder.
/// </summary>
/// <remarks>Two instances on one journal could vote twice in the same term, so the second instance is refused.</remarks>
public sealed class JournalInUseException : Exception
{
    /// <summary>Initializes a new instance with an error message.</summary>
    /// <param name="message">The message that describes the error.</param>
    public JournalInUseException(string message)
        : base(message)
    {
    }

    /// <summary>Initializes a new instance with an error message and an inner exception.</summary>
    /// <param name="message">The message that describes the error.</param>
    /// <param name="cause">The exception that caused this error.</param>
    public JournalInUseException(string message, Exception cause)
        : base(message, cause)
    {
    }
}
