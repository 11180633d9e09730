namespace Raft;

/// <summary>
/// The exception that is thrown when a setting is missing, malformed or inconsistent with other settings. The message names
/// the setting, its value and the remedy.
/// </summary>
public sealed class RaftConfigurationException : Exception
{
    /// <summary>Initializes a new instance with an error message.</summary>
    /// <param name="message">The message that describes the error.</param>
    public RaftConfigurationException(string message)
        : base(message)
    {
    }

    /// <summary>Initializes a new instance with an error message and an inner exception.</summary>
    /// <param name="message">The message that describes the error.</param>
    /// <param name="cause">The exception that caused this error.</param>
    public RaftConfigurationException(string message, Exception cause)
        : base(message, cause)
    {
    }

    /// <summary>Returns the exception that names the setting, which Akka.NET wraps in several of its own, or null.</summary>
    internal static RaftConfigurationException? FindIn(Exception? failure) =>
        failure is null ? null : failure as RaftConfigurationException ?? FindIn(failure.InnerException);
}
