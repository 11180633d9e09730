namespace Raft.Actors.Api.Json;

/// <summary>The exception thrown for a value that cannot be written, or would not be read back as it was written.</summary>
internal sealed class RoundTripException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>The message for a value that is a state machine's state.</summary>
    public string StateMessage => $"the state cannot be stored: {Message}";

    /// <summary>Returns the exception of this type that caused a failure, however it was wrapped, or null.</summary>
    public static RoundTripException? FindIn(Exception? failure) =>
        failure is null ? null : failure as RoundTripException ?? FindIn(failure.InnerException);
}
