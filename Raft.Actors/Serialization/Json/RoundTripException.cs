namespace Raft.Actors.Serialization.Json;

/// <summary>The exception thrown for a value that cannot be written, or would not be read back as it was written.</summary>
internal sealed class RoundTripException(string message, Exception? cause = null) : Exception(message, cause);
