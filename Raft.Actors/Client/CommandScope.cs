namespace Raft.Actors.Client;

/// <summary>
/// Tracks whether any command of an asynchronous flow, such as an HTTP request, may have changed data. A command counts from the
/// moment it is sent, so that one that is pending or was cancelled counts too. Thread-safe.
/// </summary>
internal sealed class CommandScope
{
    private static readonly AsyncLocal<CommandScope?> Flow = new();

    private int _possibleChanges;

    public static CommandScope? Current => Flow.Value;

    public bool MayHaveChangedData => Volatile.Read(ref _possibleChanges) > 0;

    /// <summary>Tracks the calling asynchronous method, and all that it starts.</summary>
    public static CommandScope Enter() => Flow.Value = new();

    /// <summary>Stops tracking the calling asynchronous method, but not its caller.</summary>
    public static void Leave() => Flow.Value = null;

    public void OnSent() => Interlocked.Increment(ref _possibleChanges);

    /// <summary>Records that a command that was sent has changed nothing.</summary>
    public void OnNotDone() => Interlocked.Decrement(ref _possibleChanges);
}
