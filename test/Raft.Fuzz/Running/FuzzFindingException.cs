namespace Raft.Fuzz.Running;

/// <summary>The exception thrown when an input violates an invariant of its target.</summary>
internal sealed class FuzzFindingException(string message, Exception? cause = null) : Exception(message, cause);
